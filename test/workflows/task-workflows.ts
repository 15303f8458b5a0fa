/** Task that needs the values of outputs, for `tasks.system.test.ts`. */
import { Saga } from '../../src/workflows';

export * from '../../src/workflows';

/** Asks for a text until it is long enough. */
export async function longEnough({ letters }: { letters: number }): Promise<string> {
  const saga = new Saga();
  let text = '';
  for (let round = 1; text.length < letters; round += 1) {
    text = (await saga.step(`write-${round}`, {
      agent: 'writer',
      input: { facts: [text, 'more'] },
    })) as string;
  }
  return text;
}
