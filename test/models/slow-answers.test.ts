// The time limit of a call while its answer arrives. The model's stream advances a fake clock.
import type { LanguageModelV3, LanguageModelV3StreamPart } from '@ai-sdk/provider';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import { agentActivity } from '../../src/activities/agent-activity';
import type { Envelope } from '../../src/core/attempt/envelope';
import { modelAgent } from '../../src/models/model-agent';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { TemporaryFolder } from '../support/temporary-folder';

const MINUTE = 60_000;
const ENVELOPE: Envelope = { root: 'task/run', step: 'a', kind: 'act', term: 1, version: 1 };
const WORD: LanguageModelV3StreamPart = { type: 'text-delta', id: 't', delta: 'a' };
const FINISH: LanguageModelV3StreamPart = {
  type: 'finish',
  finishReason: { unified: 'stop', raw: 'stop' },
  usage: {
    inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
    outputTokens: { total: 1, text: 1, reasoning: 0 },
  },
};
const folder = TemporaryFolder.ofEachTest();

beforeEach(() => void jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] }));
afterEach(() => void jest.useRealTimers());

/** Returns a model that sends `part` every 20 s for `minutes`, and then a word. */
function slowModel(part: LanguageModelV3StreamPart, minutes: number): LanguageModelV3 {
  return {
    specificationVersion: 'v3',
    provider: 'slow',
    modelId: `for-${minutes}`,
    supportedUrls: {},
    doGenerate: () => Promise.reject(new Error('only streams')),
    doStream: async ({ abortSignal }) => {
      const parts = [...Array.from({ length: 3 * minutes }, () => part), WORD, FINISH];
      const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
        if (parts.length > 2) await jest.advanceTimersByTimeAsync(MINUTE / 3);
        abortSignal?.throwIfAborted();
        if (parts.length === 0) controller.close();
        else controller.enqueue(parts.shift());
      };
      return { stream: new ReadableStream({ pull }, { highWaterMark: 0 }) };
    },
  };
}

function runStep(...model: LanguageModelV3[]): Promise<unknown> {
  const agent = modelAgent({ name: 'a', description: 'Writes', instructions: 'Write.', model, stream: true });
  const stores = { artifacts: new FileArtifactStore(folder.path), ledger: new MemoryLedger() };
  const request = {
    goal: 'g',
    instruction: '',
    outputs: {},
    inlineMaximum: 1000,
    perCall: { time: 5 * MINUTE },
  };
  const info = { startToCloseTimeoutMs: 20 * MINUTE, scheduleToCloseTimeoutMs: 0 };
  const worker = new MockActivityEnvironment(info, { logger: new DefaultLogger('ERROR') });
  return worker.run(agentActivity(agent, stores), ENVELOPE, request);
}

test.each<LanguageModelV3StreamPart>([
  WORD,
  { type: 'reasoning-delta', id: 'r', delta: 'hm' },
  { type: 'tool-input-delta', id: 'c', delta: '{' },
])('a call continues beyond its time limit while parts of the type $type arrive', async (part) => {
  expect(await runStep(slowModel(part, 8))).toMatchObject({
    output: { value: expect.stringMatching(/^a+$/) },
  });
});

test.each<LanguageModelV3StreamPart>([
  { type: 'raw', rawValue: { type: 'ping' } },
  { ...WORD, delta: '' },
])('keep-alives of the type $type do not extend the time limit', async (part) => {
  await expect(runStep(slowModel(part, 8))).rejects.toThrow('took longer than 300 s without progress');
});

test('a model that sends content keeps its call, although another model is listed', async () => {
  const spare = slowModel(WORD, 1);
  expect(await runStep(slowModel(WORD, 8), spare)).toMatchObject({ output: { value: 'a'.repeat(25) } });
});

test('the next model gets a call that receives only keep-alives', async () => {
  const silent = slowModel({ ...WORD, delta: '' }, 8);
  expect(await runStep(silent, slowModel(WORD, 1))).toMatchObject({ output: { value: 'aaaa' } });
});

test('the next model gets a hanging call, even if the worker stalls until after the time limit', async () => {
  const hanging: LanguageModelV3 = {
    ...slowModel(WORD, 8),
    doStream: async ({ abortSignal }) => {
      // Both timers fire before any other work, as after a stall.
      jest.advanceTimersByTime(5 * MINUTE + 1000);
      throw abortSignal?.reason;
    },
  };
  expect(await runStep(hanging, slowModel(WORD, 1))).toMatchObject({ output: { value: 'aaaa' } });
});
