// A call that is aborted, or fails without a refusal, is settled at once with an estimate, which the journal keeps.
import { join } from 'node:path';
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3StreamPart,
} from '@ai-sdk/provider';
import type { Charge } from '../../src/activities/calls/charge';
import { AttemptCalls } from '../../src/activities/calls/recorded-calls';
import type { Amount, ModelUsage } from '../../src/core/budget/usage';
import { estimateAborted } from '../../src/models/call/aborted-call';
import { callForFramework } from '../../src/models/frameworks/framework-call';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { CallJournal } from '../../src/storage/calls/call-journal';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const ACTION = 'task/run/step/act';
const PRICE = { input: 1, output: 10 };
const OUTPUT_LIMIT = 100_000;
/** 10,000 tokens at three bytes each. */
const TEXT = 'abc'.repeat(10_000);
const ignore = (): void => undefined;
const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };

class Account implements Charge {
  readonly reserved = new Map<string, Amount>();
  readonly used: Amount[] = [];

  async reserve(id: string, amount: Amount): Promise<void> {
    this.reserved.set(id, amount);
  }

  async settle(id: string, amount: Amount): Promise<void> {
    if (this.reserved.delete(id)) this.used.push(amount);
  }
}

const openStore = (): FileArtifactStore => new FileArtifactStore(join(folder.path, 'artifacts'));
const readJournal = (): Promise<ModelUsage[]> => new CallJournal(openStore(), ACTION, 'scout').usage();
const amountOf = ({ tokens, microUsd, calls }: Amount): Amount => ({ tokens, microUsd, calls });

interface Options extends Pick<LanguageModelV3CallOptions, 'tools'> {
  readonly stream?: boolean;
  /** The signal that aborts. Absent: the model answers. */
  readonly aborts?: 'attempt' | 'request';
  readonly artifacts?: FileArtifactStore;
  /** The fields of the error that the model throws. */
  readonly fails?: object;
}

/** Makes one call in a new attempt. A stream is aborted after {@link TEXT}. */
function ask(
  charge: Charge,
  { stream = false, aborts, fails, artifacts = openStore(), ...request }: Options,
) {
  const controllers = { attempt: new AbortController(), request: new AbortController() };
  const { signal } = controllers.attempt;
  const abort = (): Error => {
    const reason = new Error('stopped');
    controllers[aborts ?? 'attempt'].abort(reason);
    return reason;
  };
  const parts: LanguageModelV3StreamPart[] = [{ type: 'text-delta', id: '1', delta: TEXT }];
  const model = {
    provider: 'test',
    async doGenerate() {
      if (aborts !== undefined) throw abort();
      if (fails !== undefined) throw Object.assign(new Error('failed'), fails);
      const usage = { inputTokens: { total: 10 }, outputTokens: { total: 2 } };
      return {
        content: [{ type: 'text', text: 'whole' }],
        finishReason: { unified: 'stop' },
        usage,
        warnings: [],
      };
    },
    doStream: async () => ({
      stream: new ReadableStream(
        { pull: (queue) => (parts.length > 0 ? queue.enqueue(parts.shift()) : queue.error(abort())) },
        { highWaterMark: 0 },
      ),
    }),
  } as unknown as LanguageModelV3;
  const calls = new AttemptCalls({ artifacts, action: ACTION, agent: 'scout', signal, log, charge });
  const abortSignal = AbortSignal.any([signal, controllers.request.signal]);
  return callForFramework(
    { name: 'test/model', model, listed: PRICE, stream: stream && ignore },
    { prompt: [{ role: 'user', content: [{ type: 'text', text: TEXT }] }], abortSignal, ...request },
    { calls, signal, log, stream: ignore, decide: ignore },
    OUTPUT_LIMIT,
  );
}

test.each([
  ['attempt', true, 10_000],
  ['attempt', false, 0],
  ['request', true, 10_000],
] as const)('an aborted %s settles its call at once (stream: %s)', async (aborts, stream, seen) => {
  const account = new Account();
  await expect(ask(account, { aborts, stream })).rejects.toThrow('stopped');
  const [usage] = (await readJournal()) as [ModelUsage];
  expect(usage).toMatchObject({ calls: 1, unseen: 1, microUsd: usage.inputTokens + 10 * usage.outputTokens });
  expect(usage.inputTokens).toBeGreaterThan(10_000);
  expect(usage.inputTokens).toBeLessThan(10_100);
  expect(usage.outputTokens).toBeGreaterThan(seen);
  expect(usage.outputTokens).toBeLessThan(seen + 9000);
  expect(account).toEqual({ reserved: new Map(), used: [amountOf(usage)] });
});

test.each([
  ['status 502', { statusCode: 502 }],
  ['status 504', { statusCode: 504 }],
  ['a broken answer', { statusCode: 200 }],
  ['a lost connection', { code: 'ECONNRESET' }],
  ['output that its server cannot parse', { statusCode: 500, message: 'Failed to parse input' }],
])('a call that fails with %s counts its estimate', async (_what, fails) => {
  const account = new Account();
  await expect(ask(account, { fails })).rejects.toThrow(/failed/i);
  const [usage] = (await readJournal()) as [ModelUsage];
  expect(usage).toMatchObject({ calls: 1, unseen: 1 });
  expect(usage.inputTokens).toBeGreaterThan(10_000);
  expect(usage.tokens).toBeLessThan(20_000);
  expect(account).toEqual({ reserved: new Map(), used: [amountOf(usage)] });
});

test.each([{ statusCode: 429 }, { statusCode: 503 }, { code: 'ECONNREFUSED' }])(
  'a call that is refused with %j is free',
  async (fails) => {
    const account = new Account();
    await expect(ask(account, { fails })).rejects.toThrow('failed');
    expect(await readJournal()).toEqual([]);
    expect(account).toEqual({ reserved: new Map(), used: [{ tokens: 0, microUsd: 0, calls: 0 }] });
  },
);

test('the allowance grows with the time, up to the reservation', () => {
  const call = { model: 'p/m', price: PRICE, inputBytes: 300, fileTokens: 50, outputBytes: 30 };
  const after = (elapsedMs: number): ModelUsage =>
    estimateAborted({ ...call, elapsedMs }, { tokens: 5000, microUsd: 40_000, calls: 1 });
  expect(after(0)).toMatchObject({ inputTokens: 150, outputTokens: 10, microUsd: 250 });
  expect(after(2000)).toMatchObject({ inputTokens: 150, outputTokens: 610, microUsd: 6250 });
  expect(after(60_000)).toMatchObject({ tokens: 5000, microUsd: 40_000 });
});

test.each([
  ['stopped', { aborts: 'attempt' }],
  ['failed', { fails: { statusCode: 502 } }],
] as const)("a %s call with a provider's tool counts its reservation", async (message, end) => {
  const account = new Account();
  const tools = [{ type: 'provider', id: 'openai.code_interpreter', name: 'code', args: {} } as const];
  await expect(ask(account, { ...end, tools })).rejects.toThrow(message);
  const [usage] = (await readJournal()) as [ModelUsage];
  expect(usage.tokens).toBeGreaterThan(OUTPUT_LIMIT);
  expect(account).toEqual({ reserved: new Map(), used: [amountOf(usage)] });
});

test('a later attempt repeats an aborted call, and settles an estimate that the account has missed', async () => {
  const account = new Account();
  const deaf: Charge = {
    reserve: (id, amount) => account.reserve(id, amount),
    settle: async () => undefined,
  };
  await expect(ask(deaf, { aborts: 'attempt' })).rejects.toThrow('stopped');
  const [estimate] = (await readJournal()) as [ModelUsage];
  expect(await ask(account, {})).toMatchObject({ content: [{ text: 'whole' }] });
  const answered = { tokens: 12, microUsd: 30, calls: 1 };
  expect(account).toEqual({ reserved: new Map(), used: [amountOf(estimate), answered] });
  expect(await readJournal()).toMatchObject([{ calls: 2, unseen: 1, tokens: estimate.tokens + 12 }]);
});

test('the reservation stays if the estimate cannot be recorded', async () => {
  const account = new Account();
  const artifacts = openStore();
  const record = artifacts.record.bind(artifacts);
  artifacts.record = (name, content) =>
    name.includes('.aborted-') ? Promise.reject(new Error('down')) : record(name, content);
  await expect(ask(account, { aborts: 'attempt', artifacts })).rejects.toThrow('stopped');
  expect(account.used).toEqual([]);
  expect([...account.reserved.values()]).toEqual((await readJournal()).map(amountOf));
});
