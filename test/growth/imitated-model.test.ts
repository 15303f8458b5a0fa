import { ScriptedModel } from '../../src/testing';
import { measureRetained } from './retained-bytes';

const PROMPT_BYTES = 1_000_000;

test('an imitated model numbers its calls, and keeps none of their requests', async () => {
  const numbers: number[] = [];
  const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ call }) => (numbers.push(call), 'Read.'));
  const ask = async (times: number): Promise<void> => {
    for (let call = 0; call < times; call += 1) {
      const text = `${call}`.padEnd(PROMPT_BYTES, '.');
      await model.doGenerate({ prompt: [{ role: 'user', content: [{ type: 'text', text }] }] });
    }
  };
  await ask(3);
  const before = await measureRetained();
  await ask(40);

  expect((await measureRetained()) - before).toBeLessThan(10 * PROMPT_BYTES);
  expect(numbers).toEqual(Array.from({ length: 43 }, (_, index) => index + 1));
});
