import { type Context, asyncLocalStorage } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import { noopMetricMeter } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../../src/activities/agent-context';
import { rangeActivity } from '../../../../src/features/batch/worker/range-activity';
import { type AnyAgent, defineAgent } from '../../../../src/activities/define-agent';
import { withJudgeTask } from '../../../../src/features/evaluation/worker/with-judge-task';
import { FunctionCache } from '../../../../src/activities/run/function-cache';
import { defineTask } from '../../../../src/activities/tasks/define-task';
import { step } from '../../../../src/activities/tasks/step';
import { BatchReader } from '../../../../src/features/batch/client/batch-reader';
import { readStepCalls } from '../../../../src/client/task/step-calls';
import type { Replicas } from '../../../../src/core/crdt/replicas/replicas';
import { type BatchInput, type RangeOutcome, batchRoot } from '../../../../src/features/batch/core/batch';
import { RowState } from '../../../../src/features/batch/core/row-state';
import type { RowTasks } from '../../../../src/features/batch/core/row-tasks';
import { CadreError } from '../../../../src/core/errors/failures';
import type { TaskState } from '../../../../src/core/event-log/state';
import { resolveAtOnce } from '../../../../src/core/task/rows';
import { withModel } from '../../../../src/models/agent-model';
import { modelAgent } from '../../../../src/models/model-agent';
import { type ArtifactStore, FileArtifactStore } from '../../../../src/storage/artifact-store';
import { encryptArtifacts } from '../../../../src/storage/encryption/encrypt-artifacts';
import { MemoryLedger } from '../../../../src/storage/ledger/memory-ledger';
import { readHistory } from '../../../../src/features/batch/storage/range-history';
import { StoredRange } from '../../../../src/features/batch/storage/stored-range';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { NEW_KEY, filesIn, keyringOf, storedText } from '../../../support/encryption';
import { TemporaryFolder } from '../../../support/temporary-folder';
import { JOURNALED_MAXIMUM_BYTES, callStoreOfRow } from '../../../../src/storage/calls/call-places';
import { withFlatCalls } from '../../../support/earlier-data';

const folder = TemporaryFolder.ofEachTest();
const ignore = (): undefined => undefined;
const never = (): Promise<never> => new Promise(ignore);
const SILENT = { trace: ignore, debug: ignore, info: ignore, warn: ignore, error: ignore, log: ignore };

let store: ArtifactStore;
/** Requests of the calls that were sent. */
let paid: string[];
/** Ends the heartbeats of killed workers. */
let timers: jest.SpyInstance;
/** Ends the time limits of their attempts, which would keep Jest running for minutes. */
let timeouts: jest.SpyInstance;

beforeEach(() => {
  store = new FileArtifactStore(folder.path);
  paid = [];
  timers = jest.spyOn(globalThis, 'setInterval');
  timeouts = jest.spyOn(globalThis, 'setTimeout');
});

afterEach(() => {
  for (const { value } of timers.mock.results) clearInterval(value as NodeJS.Timeout);
  timers.mockRestore();
  for (const [index, [, ms]] of timeouts.mock.calls.entries())
    if (ms >= 60_000) clearTimeout(timeouts.mock.results[index]?.value as NodeJS.Timeout);
  timeouts.mockRestore();
});

function pay(
  { calls }: AgentContext,
  request: string,
  result: () => Promise<string> | string = () => `answer to ${request}`,
): Promise<string> {
  return calls.run({
    kind: 'tool',
    name: 'pay',
    request,
    run: async () => {
      paid.push(request);
      return result();
    },
  });
}

function agentOf(act: (context: AgentContext) => Promise<string>, more: object = {}): AnyAgent {
  return defineAgent({
    name: 'asks',
    description: 'Makes calls.',
    input: z.string(),
    output: z.string(),
    policy: { retry: { initialInterval: 1, maximumAttempts: 3 } },
    act: (_, context) => act(context),
    ...more,
  });
}

/** Returns the store without its class, so that journals use it as they use a bucket. */
function asBucket(
  record: ArtifactStore['record'] = (name, content) => store.record(name, content),
): ArtifactStore {
  return {
    put: (content) => store.put(content),
    get: (one) => store.get(one),
    recall: (name) => store.recall(name),
    record,
  };
}

async function upload(count = 1, more: Partial<BatchInput> = {}): Promise<BatchInput> {
  const rows = await store.put(
    Buffer.from(Array.from({ length: count }, (_, row) => `"row ${row}"`).join('\n')),
  );
  const ranges = await store.put(Buffer.from(JSON.stringify([{ rows, first: 1, count }])));
  return { version: 2, task: 'ask', ranges, rangeCount: 1, rowCount: count, atOnce: 100, ...more };
}

interface Worker {
  readonly artifacts?: ArtifactStore;
  /** If present, a second step needs an approval, and the row continues as a task. */
  readonly rowTasks?: Partial<RowTasks>;
}

function runRange(
  batch: BatchInput,
  agent: AnyAgent,
  { artifacts = store, rowTasks }: Worker = {},
): Promise<RangeOutcome> {
  const task = defineTask({
    name: 'ask',
    description: 'Asks.',
    input: z.string(),
    plan: (row) => {
      const first = step(agent, row, { id: 'first' });
      return rowTasks ? step(agent, first.output, { id: 'second', approval: true }) : first;
    },
  });
  const activity = rangeActivity({
    cadre: 'rows',
    tasks: withJudgeTask(new Map([['ask', task]])),
    agents: new Map([[agent.name, agent]]),
    functions: new FunctionCache(0),
    artifacts,
    ledger: new MemoryLedger(),
    queueStatus: async () => ({}),
    rowTasks: { status: async () => undefined, ...rowTasks } as RowTasks,
    replicas: { remember: async () => undefined } as unknown as Replicas,
    stopping: new AbortController().signal,
  });
  const host = {
    info: {
      namespace: 'default',
      taskQueue: 'rows',
      attempt: 1,
      workflowExecution: { workflowId: 'batch', runId: 'run' },
    },
    cancellationSignal: new AbortController().signal,
    cancelled: never(),
    heartbeat: ignore,
    log: SILENT,
    metricMeter: noopMetricMeter,
  } as unknown as Context;
  return asyncLocalStorage.run(host, activity, { batch, range: 0, atOnce: batch.atOnce });
}

/** Runs the range until it has stored a record that contains `text`. The worker gets no response to that write. */
function killAfterWrite(batch: BatchInput, agent: AnyAgent, text: string): Promise<void> {
  return new Promise((killed, failed) => {
    const artifacts = asBucket(async (name, content) => {
      const stored = await store.record(name, content);
      if (!Buffer.from(content).includes(text)) return stored;
      killed();
      return never();
    });
    runRange(batch, agent, { artifacts }).then(failed, failed);
  });
}

/** Returns the results of the first row's calls, as a client reads them. */
async function shownResults(batch: BatchInput, artifacts = store): Promise<unknown[]> {
  const { entries } = await readHistory(
    new StoredRange(artifacts, batchRoot('batch', batch), 0, batch.retries),
  );
  const row = new RowState(entries.get(1));
  return (await readStepCalls(row.state, 'first', artifacts, { store: callStoreOfRow(row, artifacts) })).map(
    ({ result }) => result,
  );
}

function callFiles(): string[] {
  return filesIn(folder.path).filter((name) => name.includes('calls/'));
}

const failing = (act: (context: AgentContext) => Promise<unknown>): AnyAgent =>
  agentOf(async (context) => {
    await act(context);
    throw new Error('The agent fails after its calls');
  });

test('500 rows with a call each leave four files, and a client finds their calls', async () => {
  const batch = await upload(500);
  expect(
    await runRange(
      batch,
      agentOf((context) => pay(context, context.task)),
    ),
  ).toMatchObject({ completed: 500 });
  expect(filesIn(folder.path)).toHaveLength(4);
  expect(await shownResults(batch)).toEqual(['answer to batch.row-1']);
});

test('rows share their writes to a bucket', async () => {
  const written: string[] = [];
  const artifacts = asBucket((name, content) => {
    written.push(name);
    return store.record(name, content);
  });
  const agent = agentOf((context) => pay(context, context.task));
  expect(await runRange(await upload(200), agent, { artifacts })).toMatchObject({ completed: 200 });
  expect(paid).toHaveLength(200);
  expect(written.length).toBeLessThanOrEqual(10);
});

test.each([
  ['whole answers', {}, [false, false]],
  ['streams if the agent asks for them', { stream: true }, [true, true]],
  ['streams if the provider requires them', { model: 'compatible/streams' }, [false, true, true]],
])('rows request %s, and read no record', async (_, options, streams) => {
  const model = await ScriptedModel.start(
    (request) =>
      request.model === 'streams' && !request.stream
        ? { kind: 'error', status: 400, message: 'This model only supports stream mode' }
        : 'billing',
    { strict: true },
  );
  process.env['CADRE_MODEL_URL'] = model.url;
  const agent = modelAgent({
    name: 'asks',
    description: 'Asks.',
    model: 'compatible/small',
    instructions: 'Classify.',
    ...options,
  });
  const recall = jest.spyOn(store, 'recall');
  try {
    expect(await runRange(await upload(2, { atOnce: 1 }), agent)).toMatchObject({ completed: 2 });
    expect(model.calls.map(({ request }) => request.stream)).toEqual(streams);
    expect(recall.mock.calls.filter(([name]) => !name.startsWith('batches/'))).toEqual([]);
  } finally {
    delete process.env['CADRE_MODEL_URL'];
    await model.close();
  }
});

test.each([
  ['a local model', 'ollama/small', undefined, 4],
  ['a hosted model', 'anthropic/small', undefined, 12],
  ['a local model and `atOnce: 50`', 'ollama/small', 50, 12],
])('with %s (%s, %s), %i of 12 rows run at once', async (_, model, atOnce, expected) => {
  let running = 0;
  let most = 0;
  let open: () => void = ignore;
  const opened = new Promise<void>((resolve) => (open = resolve));
  const agent = agentOf(async () => {
    most = Math.max(most, (running += 1));
    if (running === expected) open();
    await opened;
    running -= 1;
    return 'done';
  });
  const batch = await upload(12, resolveAtOnce(atOnce));
  expect(await runRange(batch, withModel(agent, model))).toMatchObject({ completed: 12 });
  expect(most).toBe(expected);
  const { entries } = await readHistory(new StoredRange(store, batchRoot('batch', batch), 0, batch.retries));
  expect(new RowState(entries.get(1)).facts.hasLocalLimit ?? false).toBe(expected === 4);
});

test('a server that requires streams does not affect the same model at another address', async () => {
  const agent = modelAgent({
    name: 'asks',
    description: 'Asks.',
    model: 'compatible/moves',
    instructions: 'Classify.',
  });
  const servers = await Promise.all(
    [true, false].map((streams) =>
      ScriptedModel.start(
        ({ stream }) =>
          stream === streams ? 'billing' : { kind: 'error', status: 400, message: 'Wrong value of stream' },
        { strict: true },
      ),
    ),
  );
  try {
    for (const [index, { url }] of servers.entries()) {
      process.env['CADRE_MODEL_URL'] = url;
      expect(await runRange(await upload(index + 1), agent)).toMatchObject({ completed: index + 1 });
    }
  } finally {
    delete process.env['CADRE_MODEL_URL'];
    await Promise.all(servers.map((server) => server.close()));
  }
});

test('a result is not used before its write has ended, and the next worker does not pay for it again', async () => {
  const used: string[] = [];
  const agent = agentOf(async (context) => {
    used.push(await pay(context, 'a'));
    return 'done';
  });
  const batch = await upload();
  await killAfterWrite(batch, agent, 'answer to a');
  expect(used).toEqual([]);
  expect(await runRange(batch, agent, { artifacts: asBucket() })).toMatchObject({ completed: 1 });
  expect([paid, used, callFiles()]).toEqual([['a'], ['answer to a'], []]);
});

test('a call is not sent before its start is durable, and the next worker knows the lost try', async () => {
  const agent = agentOf((context) => pay(context, 'a'));
  const batch = await upload();
  await killAfterWrite(batch, agent, 'begun-');
  expect(paid).toEqual([]);
  await runRange(batch, agent, { artifacts: asBucket() });
  expect(await shownResults(batch, asBucket())).toEqual([undefined, 'answer to a']);
});

test('a result whose write fails is not used', async () => {
  const used: string[] = [];
  const agent = agentOf(async (context) => `${used.push(await pay(context, 'a'))}`);
  const artifacts = asBucket(async (name, content) => {
    if (Buffer.from(content).includes('answer to a')) throw new CadreError('ArtifactsUnavailable', 'Full');
    return store.record(name, content);
  });
  await expect(runRange(await upload(), agent, { artifacts })).rejects.toMatchObject({
    type: 'ArtifactsUnavailable',
  });
  expect([paid, used]).toEqual([['a'], []]);
});

test.each([
  ['in the journal', {}, 0],
  ['in the flat folders', { flat: true }, 2],
  ['of a batch that f890a82 started', { version: 1 as const }, 2],
])(
  'retries of a step and of failed rows reuse calls %s',
  async (_, { flat, version }: { flat?: boolean; version?: 1 }, files) => {
    const batch = await upload(1, { version: version ?? 2 });
    const broken = failing((context) => pay(context, 'a'));
    const runFirst = () => runRange(batch, broken);
    expect(await (flat ? withFlatCalls(runFirst) : runFirst())).toMatchObject({ failed: 1 });
    expect(await runRange({ ...batch, retries: 1 }, broken)).toMatchObject({ failed: 1 });
    const repaired = agentOf((context) => pay(context, 'a'));
    for (const retries of [2, 3]) {
      expect(await runRange({ ...batch, retries }, repaired)).toMatchObject({ completed: 1 });
      expect(await shownResults({ ...batch, retries })).toEqual(['answer to a']);
    }
    expect([paid, callFiles().length]).toEqual([['a'], files]);
  },
);

test('the calls of a row are in the store before its task starts', async () => {
  let shown: unknown;
  const start = async (_id: string, state: TaskState): Promise<void> => {
    shown = await readStepCalls(state, 'first', store);
    throw new Error('The test ends here');
  };
  const agent = agentOf((context) => pay(context, 'a'));
  await expect(runRange(await upload(), agent, { rowTasks: { start } })).rejects.toThrow('ends here');
  expect(shown).toMatchObject([{ name: 'pay', result: 'answer to a' }]);
});

test('large records move the calls of their row to the store, where a retry finds all of them', async () => {
  const large = 'x'.repeat(JOURNALED_MAXIMUM_BYTES);
  const batch = await upload();
  const ask = async (context: AgentContext): Promise<string> => {
    await pay(context, 'a');
    await Promise.all([pay(context, 'b', () => large), pay(context, 'c')]);
    return 'done';
  };
  await runRange(batch, failing(ask));
  const entries = await new StoredRange(store, batchRoot('batch', batch), 0).entries();
  expect(JSON.stringify(entries).length).toBeLessThan(large.length);
  expect(await runRange({ ...batch, retries: 1 }, agentOf(ask))).toMatchObject({ completed: 1 });
  expect(paid).toEqual(['a', 'b', 'c']);
  expect(await shownResults({ ...batch, retries: 1 })).toEqual(['answer to a', large, 'answer to c']);
});

/** Runs a range whose row times out while its call `a` is under way. Returns a function that ends the call. */
async function timeOutDuringCall(batch: BatchInput): Promise<(result: string) => Promise<void>> {
  let answer: (result: string) => void = ignore;
  let late: Promise<string> = never();
  const agent = agentOf(
    (context) => (late = pay(context, 'a', () => new Promise((resolve) => (answer = resolve)))),
    { policy: { startToClose: '1 s', retry: { maximumAttempts: 1 } } },
  );
  expect(await runRange(batch, agent)).toMatchObject({ failed: 1 });
  return async (result) => {
    answer(result);
    await expect(late).rejects.toMatchObject({ type: 'ArtifactsUnavailable' });
  };
}

test.each([
  ['small', 'late'],
  ['large', 'x'.repeat(JOURNALED_MAXIMUM_BYTES)],
])('a %s result that arrives after its range starts no journal, and a retry uses it', async (_, result) => {
  const batch = await upload();
  await (await timeOutDuringCall(batch))(result);
  expect(filesIn(folder.path).filter((name) => name.includes('journal'))).toEqual([]);
  const retry = { ...batch, retries: 1 };
  expect(
    await runRange(
      retry,
      agentOf((context) => pay(context, 'a')),
    ),
  ).toMatchObject({ completed: 1 });
  expect([paid, await shownResults(retry)]).toEqual([['a'], [result]]);
});

test('a late result moves to the store with the other calls of its row', async () => {
  const batch = await upload();
  await (await timeOutDuringCall(batch))('late');
  const agent = agentOf(async (context) => {
    await pay(context, 'b', () => 'x'.repeat(JOURNALED_MAXIMUM_BYTES));
    return pay(context, 'a');
  });
  expect(await runRange({ ...batch, retries: 1 }, agent)).toMatchObject({ completed: 1 });
  expect(paid).toEqual(['a', 'b']);
});

test('a late result never replaces a result that a retry has used', async () => {
  const batch = await upload();
  const answer = await timeOutDuringCall(batch);
  await runRange(
    { ...batch, retries: 1 },
    failing((context) => pay(context, 'a')),
  );
  await answer('late');
  let used = '';
  const agent = agentOf(async (context) => {
    await pay(context, 'b', () => 'x'.repeat(JOURNALED_MAXIMUM_BYTES));
    return (used = await pay(context, 'a'));
  });
  await runRange({ ...batch, retries: 2 }, agent);
  expect([paid, used]).toEqual([['a', 'a', 'b'], 'answer to a']);
});

test('a worker that has lost its journal saves the result of its call for the next worker', async () => {
  const batch = await upload();
  const replaced = agentOf((context) =>
    pay(context, 'a', async () => {
      const { journal } = new StoredRange(store, batchRoot('batch', batch), 0);
      await journal.claim();
      await journal.append(JSON.stringify({ version: 2, row: 1, at: 0, events: [] }));
      await journal.close();
      return 'first';
    }),
  );
  await expect(runRange(batch, replaced)).rejects.toThrow('taken over');
  expect(
    await runRange(
      batch,
      agentOf((context) => pay(context, 'a')),
    ),
  ).toMatchObject({ completed: 1 });
  expect([paid, await shownResults(batch)]).toEqual([['a'], ['first']]);
});

test('a worker that dies while it moves the calls of a row loses no recorded call', async () => {
  const batch = await upload();
  const agent = agentOf(async (context) => {
    await pay(context, 'a');
    return pay(context, 'b', () => 'x'.repeat(JOURNALED_MAXIMUM_BYTES));
  });
  await new Promise<void>((killed, failed) => {
    const artifacts = asBucket(async (name, content) => {
      if (!name.includes('calls/')) return store.record(name, content);
      if (!name.endsWith('begun-000002')) return never();
      await store.record(name, content);
      killed();
      return never();
    });
    runRange(batch, agent, { artifacts }).then(failed, failed);
  });
  expect(await runRange(batch, agent, { artifacts: asBucket() })).toMatchObject({ completed: 1 });
  expect(paid).toEqual(['a', 'b', 'b']);
  expect(await shownResults(batch, asBucket())).toEqual(['answer to a', undefined, expect.any(String)]);
});

test('the overview of an unfinished batch keeps no calls in memory', async () => {
  const batch = await upload();
  await killAfterWrite(
    batch,
    agentOf((context) => pay(context, 'a')),
    'answer to a',
  );
  const reader = new BatchReader({} as Client, asBucket(), batchRoot('batch', batch), batch);
  const [range] = await reader.overview();
  expect(range?.states.get(1)?.calls).toEqual({});
  expect(JSON.stringify((await reader.row(1))?.run.calls)).toContain('answer to a');
});

test('the error for an unknown task lists only the tasks of the configuration', async () => {
  const batch = await upload(1, { task: 'typo' });
  await expect(runRange(batch, agentOf(never))).rejects.toThrow('`run` or `plan` (ask), got "typo"');
});

test('the records in a journal are encrypted', async () => {
  store = encryptArtifacts(store, keyringOf(NEW_KEY));
  let onDisk = '';
  const agent = agentOf(async (context) => {
    await pay(context, 'a');
    onDisk = storedText(folder.path);
    return 'done';
  });
  const batch = await upload();
  await runRange(batch, agent);
  expect(onDisk).toMatch(/~\n/);
  expect(onDisk).not.toContain('answer to a');
  expect(await shownResults(batch)).toEqual(['answer to a']);
});
