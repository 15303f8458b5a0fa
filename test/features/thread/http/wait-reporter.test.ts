import { setTimeout as delay } from 'node:timers/promises';
import type { WaitReason } from '../../../../src/core/thread/wait-reason';
import type { Chunk } from '../../../../src/features/thread/http/event-stream';
import { WaitReporter } from '../../../../src/features/thread/http/wait-reporter';

const ANSWER = [{ type: 'start' }, { type: 'text-delta' }, { type: 'finish' }];

/** Returns the chunks of an answer that is silent for 600 ms after its start. */
async function readAnswer(read: () => Promise<WaitReason | null>, isResumed: boolean): Promise<Chunk[]> {
  async function* answer(): AsyncGenerator<Chunk[]> {
    yield ANSWER.slice(0, 1);
    await delay(600);
    yield ANSWER.slice(1);
  }
  const operator = { isConfirmed: false };
  const reporter = new WaitReporter({ read, operator, shown: null, isResumed, start: { type: 'start' } });
  const chunks: Chunk[] = [];
  for await (const batch of reporter.addTo(answer())) chunks.push(...batch);
  return chunks;
}

test('a fast answer causes no check', async () => {
  const read = jest.fn();
  expect(await readAnswer(read, false)).toEqual(ANSWER);
  expect(read).not.toHaveBeenCalled();
});

test.each([
  ['fails', () => Promise.reject(new Error('Unavailable'))],
  ['hangs', () => new Promise<never>(() => undefined)],
])('a check that %s does not affect the answer', async (_how, check) => {
  const read = jest.fn(check);
  expect(await readAnswer(read, true)).toEqual(ANSWER);
  expect(read).toHaveBeenCalledTimes(1);
});
