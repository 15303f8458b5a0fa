/** A user's workflow that has the names of the board's signal and query. */
import { condition, defineQuery, defineSignal, setHandler } from '@temporalio/workflow';
import { Saga } from '../../../src/workflows';

export * from '../../../src/workflows';

export async function ownBoard(input: string): Promise<unknown> {
  const notes: unknown[] = [];
  setHandler(defineSignal<[unknown]>('note'), (note) => void notes.push(note));
  setHandler(defineQuery('board'), () => notes);
  const output = await new Saga().step('one', { agent: 'worker', input });
  await condition(() => notes.length > 0);
  return output;
}
