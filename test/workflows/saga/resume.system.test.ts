// Resumes a saga of five steps after a terminate, on a real server. The terminate comes before or after each
// effect and compensation, and in every state in which the saga waits. A ledger outside Temporal records the
// effects.
import type { AgentContext } from '../../../src/activities/agent-context';
import type { Undo } from '../../../src/activities/define-agent';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { resumeId } from '../../../src/core/naming/names';
import { taskRoot } from '../../../src/core/event-log/start-events';
import type { SagaInput, SagaStep } from '../../../src/core/saga/saga-input';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { SOAK } from '../../support/size';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/**
 * Maximum duration of an attempt. After a terminate, a resume waits this long for running attempts. If it is
 * shorter than a round trip on a busy machine, no attempt ever completes.
 */
const START_TO_CLOSE = 5000;
/** The same for a step whose resume must still wait when the test checks it, even on a busy machine. */
const LONG_START_TO_CLOSE = 10_000;
const LONG_STEP = { policy: { startToClose: LONG_START_TO_CLOSE } };
const STEPS = ['a', 'b', 'c', 'd', 'e'];
/** A run without `--soak` uses every third one: both kinds, both sides, the first and the last step. */
const BOUNDARIES = ['act', 'undo']
  .flatMap((kind) => STEPS.flatMap((id) => [`before-${kind}-${id}`, `after-${kind}-${id}`]))
  .filter((_boundary, index) => SOAK || index % 3 === 0);

interface Effect {
  readonly task: string;
  readonly step: string;
  readonly kind: 'act' | 'undo';
  readonly outcome?: string;
  readonly key: string;
  readonly at: number;
}

/** Effects, each once per key, as an external service applies them. */
const ledger: Effect[] = [];
/** Workflows that are held, by `saga place`. */
const arrived = new Map<string, string>();
const opened = new Set<string>();
let cadre: ServerCadre;
let client: CadreClient;

function apply(kind: Effect['kind'], context: AgentContext, outcome?: string): void {
  const { step, idempotencyKey: key } = context;
  if (ledger.some((one) => one.key === key)) return;
  const of = outcome === undefined ? {} : { outcome };
  ledger.push({ task: rootOf(context), step, kind, key, at: Date.now(), ...of });
}

/** Returns the id of the workflow with which the saga started, before any resume. */
const rootOf = ({ idempotencyKey }: AgentContext): string => idempotencyKey.split('/')[0] ?? '';

interface Held {
  readonly holdAt?: string;
  /** Ignores signals, like a process that is disconnected. */
  readonly deaf?: boolean;
}

/**
 * Waits at `place` if the input says so. Only the first workflow that arrives is held, with all its attempts:
 * a busy machine may miss a heartbeat, and the next attempt must also wait.
 */
async function pass(place: string, { holdAt, deaf }: Held, context: AgentContext): Promise<void> {
  const name = `${rootOf(context)} ${place}`;
  if (holdAt !== place || (arrived.get(name) ?? context.task) !== context.task) return;
  arrived.set(name, context.task);
  await until(() => opened.has(name) || (context.signal.aborted && deaf !== true));
  if (!opened.has(name)) throw context.signal.reason;
}

async function act(input: unknown, context: AgentContext): Promise<string> {
  await pass(`before-act-${context.step}`, input as Held, context);
  apply('act', context);
  await pass(`after-act-${context.step}`, input as Held, context);
  return `did ${context.step}`;
}

async function compensate({ input, outcome }: Undo<unknown, unknown>, context: AgentContext): Promise<void> {
  await pass(`before-undo-${context.step}`, input as Held, context);
  if (opened.has(`refuses ${rootOf(context)} ${context.step}`)) throw new Error('the other side refuses');
  apply('undo', context, outcome);
  await pass(`after-undo-${context.step}`, input as Held, context);
}

function broken(): never {
  throw new Error('no');
}

beforeAll(async () => {
  const policy = {
    startToClose: START_TO_CLOSE,
    heartbeatTimeout: 3000,
    // Attempts that a busy machine interrupts must not use them up.
    retry: { maximumAttempts: 100, initialInterval: 50, maximumInterval: 50 },
  };
  const compensation = { ...policy, retry: { ...policy.retry, maximumAttempts: 5 } };
  const local = { startToClose: START_TO_CLOSE, local: true };
  cadre = await startServerCadre(
    [
      agent('worker', act, { policy, compensation, compensate }),
      agent('local', act, { policy: local, compensation, compensate }),
      agent('plain', act, { policy }),
      agent('broken', broken, { policy: { retry: { maximumAttempts: 1 } } }),
    ],
    // With this limit, sagas of five steps continue in a new run, whose history lacks the start of the saga.
    { settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 25 }] },
  );
  client = cadre.client;
  // The worker's first workflow takes longest, and one test has a time limit for the whole run.
  await (await begin('warm', [worker('a')])).result();
});

afterAll(() => cadre.close());

const worker = (id: string, held: Held = {}, more: Partial<SagaStep> = {}): SagaStep => ({
  id,
  agent: 'worker',
  input: held,
  ...more,
});

async function begin(
  id: string,
  steps: readonly SagaStep[],
  more: Partial<SagaInput> = {},
): Promise<TaskHandle> {
  await client.temporal.workflow.start('saga', {
    workflowId: id,
    taskQueue: client.cadre,
    args: [{ name: `the saga ${id}`, steps, ...more }],
  });
  return client.task(id);
}

const terminate = (id: string) => client.temporal.workflow.getHandle(id).terminate('by a person');
const phaseOf = async (task: TaskHandle): Promise<string> => (await task.describe()).state.phase.kind;
const effects = (id: string, kind: Effect['kind']): string[] =>
  ledger.filter((one) => one.task === id && one.kind === kind).map(({ step }) => step);

/** Checks that all steps were undone once, in reverse order. */
function expectUndone(id: string): void {
  const done = effects(id, 'act');
  const reversed = effects(id, 'undo');
  expect(reversed.filter((step) => done.includes(step))).toEqual(done.toReversed());
}

/** Resolves to the failure with which an undone saga ends. */
async function undone(task: TaskHandle): Promise<Record<string, unknown>> {
  const error: unknown = await task.result().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ type: 'TerminatedBefore' });
  return error as Record<string, unknown>;
}

test.concurrent('a saga that is terminated before or after any effect or compensation is undone, without repetition', async () => {
  const sagas = BOUNDARIES.map(async (holdAt) => {
    const id = `at-${holdAt}`;
    await begin(id, [...STEPS.map((step) => worker(step, { holdAt })), { id: 'last', agent: 'broken' }]);
    await until(() => arrived.has(`${id} ${holdAt}`));
    await terminate(id);
    const [resumed, again] = await Promise.all([client.resumeSaga(id), client.resumeSaga(id)]);
    expect([resumed.id, again.id]).toEqual([resumeId(id), resumeId(id)]);
    await undone(resumed);
    return { id, holdAt, state: (await resumed.describe()).state };
  });
  let continued = 0;
  for (const { id, holdAt, state } of await Promise.all(sagas)) {
    expectUndone(id);
    expect(state.phase.kind).toBe('compensated');
    expect(state.compensations?.every(({ kind }) => kind === 'undone')).toBe(true);
    const [when, kind, step] = holdAt.split('-');
    const acted = effects(id, 'act');
    expect(acted).toEqual(
      kind === 'undo' ? STEPS : STEPS.slice(0, STEPS.indexOf(step ?? '') + Number(when === 'after')),
    );
    // Only the step that ran at the terminate is undone with an unknown outcome.
    const unknown = ledger
      .filter((one) => one.task === id && one.outcome === 'unknown')
      .map((one) => one.step);
    expect(unknown).toEqual(kind === 'act' ? [step] : []);
    const { runId } = await client.temporal.workflow.getHandle(id).describe();
    if (state.root !== taskRoot(id, runId)) continued += 1;
    // A second resume changes nothing.
    expect((await client.resumeSaga(id)).id).toBe(resumeId(id));
  }
  expect(continued).toBeGreaterThan(0);
  const keys = ledger.map(({ key }) => key);
  expect(new Set(keys).size).toBe(keys.length);
});

test.concurrent('a resume waits for the step that ran at the terminate, and undoes its late effect', async () => {
  const id = 'late';
  await begin(id, [worker('a'), worker('b', { holdAt: 'before-act-b', deaf: true }, LONG_STEP)]);
  await until(() => arrived.has(`${id} before-act-b`));
  const at = Date.now();
  await terminate(id);
  const resumed = await client.resumeSaga(id);
  expect((await resumed.describe()).state.phase.kind).toBe('compensating');
  opened.add(`${id} before-act-b`);
  await until(() => effects(id, 'act').includes('b'));
  await undone(resumed);
  expectUndone(id);
  expect(effects(id, 'undo')).toEqual(['b', 'a']);
  const first = ledger.find((one) => one.task === id && one.kind === 'undo');
  expect((first?.at ?? 0) - at).toBeGreaterThanOrEqual(LONG_START_TO_CLOSE - 100);
});

test.concurrent('a resume that is terminated while it waits is resumed, and waits as long', async () => {
  const id = 'resumed-early';
  await begin(id, [worker('a'), worker('b', { holdAt: 'after-act-b', deaf: true }, LONG_STEP)]);
  await until(() => arrived.has(`${id} after-act-b`));
  const at = Date.now();
  await terminate(id);
  const first = await client.resumeSaga(id);
  await terminate(first.id);
  const second = await client.resumeSaga(id);
  expect(second.id).toBe(`${id}.resume.resume`);
  expect((await client.resumeSaga(first.id)).id).toBe(second.id);
  await undone(second);
  expectUndone(id);
  expect(effects(id, 'undo')).toEqual(['b', 'a']);
  const undo = ledger.find((one) => one.task === id && one.kind === 'undo');
  expect(undo).toMatchObject({ outcome: 'unknown' });
  expect((undo?.at ?? 0) - at).toBeGreaterThanOrEqual(LONG_START_TO_CLOSE - 100);
  opened.add(`${id} after-act-b`);
});

test.concurrent('a resume that is terminated during its compensations is resumed from there', async () => {
  const id = 'resumed-late';
  await begin(id, [
    worker('a'),
    worker('b', { holdAt: 'after-undo-b' }),
    worker('c', { holdAt: 'after-act-c' }),
  ]);
  await until(() => arrived.has(`${id} after-act-c`));
  await terminate(id);
  const first = await client.resumeSaga(id);
  await until(() => arrived.has(`${id} after-undo-b`));
  await terminate(first.id);
  await undone(await client.resumeSaga(id));
  expectUndone(id);
  expect(effects(id, 'undo')).toEqual(['c', 'b', 'a']);
});

test.concurrent('a compensation that waits for a person at the terminate is retried', async () => {
  const id = 'parked';
  opened.add(`refuses ${id} b`);
  const task = await begin(id, [worker('a'), worker('b'), { id: 'last', agent: 'broken' }]);
  await until(async () => (await phaseOf(task)) === 'needsAttention');
  await terminate(id);
  opened.delete(`refuses ${id} b`);
  await undone(await client.resumeSaga(id));
  expectUndone(id);
  expect(effects(id, 'undo')).toEqual(['b', 'a']);
});

test.concurrent('a saga that is terminated between two steps, while it asks for approval, undoes completed steps', async () => {
  const id = 'asking';
  const task = await begin(id, [worker('a'), worker('b', {}, { approval: {} })]);
  await until(async () => (await phaseOf(task)) === 'awaitingApproval');
  await terminate(id);
  await undone(await client.resumeSaga(id));
  expect(effects(id, 'act')).toEqual(['a']);
  expect(ledger.filter((one) => one.task === id && one.kind === 'undo')).toMatchObject([
    { step: 'a', outcome: 'completed' },
  ]);
});

test.concurrent('a saga that is terminated after its pivot is completed, not undone', async () => {
  const id = 'forward';
  await begin(id, [
    worker('a'),
    { id: 'b', agent: 'plain', input: {}, kind: 'pivot' },
    { id: 'c', agent: 'plain', input: { holdAt: 'after-act-c' } },
    { id: 'd', agent: 'plain', input: {} },
  ]);
  await until(() => arrived.has(`${id} after-act-c`));
  await terminate(id);
  expect(await (await client.resumeSaga(id)).result()).toEqual({ d: 'did d' });
  expect(effects(id, 'act')).toEqual(['a', 'b', 'c', 'd']);
  expect(effects(id, 'undo')).toEqual([]);
});

test.concurrent('a pivot that ran at the terminate waits for a person', async () => {
  const id = 'at-pivot';
  await begin(id, [
    worker('a'),
    { id: 'b', agent: 'plain', input: { holdAt: 'before-act-b' }, kind: 'pivot' },
  ]);
  await until(() => arrived.has(`${id} before-act-b`));
  await terminate(id);
  const resumed = await client.resumeSaga(id);
  await until(async () => (await phaseOf(resumed)) === 'needsAttention');
  await resumed.resolve('b', 'retry');
  expect(await resumed.result()).toEqual({ b: 'did b' });
});

test.concurrent('a saga that timed out before it was undone is undone', async () => {
  const id = 'timed-out';
  // Only this workflow is held, even if it ends before it arrives there.
  arrived.set(`${id} before-undo-a`, id);
  await client.temporal.workflow.start('saga', {
    workflowId: id,
    taskQueue: client.cadre,
    args: [
      {
        name: 'a saga',
        steps: [worker('a', { holdAt: 'before-undo-a' }), worker('b', { holdAt: 'after-act-b' })],
      },
    ],
    workflowRunTimeout: 6000,
  });
  const status = async () => (await client.temporal.workflow.getHandle(id).describe()).status.name;
  await until(async () => (await status()) === 'TIMED_OUT');
  await undone(await client.resumeSaga(id));
  expect(effects(id, 'undo')).toEqual(['b', 'a']);
});

test.concurrent('a compensable step of a local agent does not run locally, and is undone with an unknown outcome', async () => {
  const id = 'local';
  await begin(id, [worker('a'), { id: 'b', agent: 'local', input: { holdAt: 'after-act-b' } }]);
  await until(() => arrived.has(`${id} after-act-b`));
  await terminate(id);
  const resumed = await client.resumeSaga(id);
  opened.add(`${id} after-act-b`);
  await undone(resumed);
  expect(ledger.filter((one) => one.task === id && one.kind === 'undo')).toMatchObject([
    { step: 'b', outcome: 'unknown' },
    { step: 'a', outcome: 'completed' },
  ]);
});

test.concurrent('a task is resumed as a task', async () => {
  const id = 'task';
  const plan = {
    steps: [
      { id: 'a', agent: 'worker', instruction: 'do a', input: {} },
      { id: 'b', agent: 'worker', instruction: 'do b', input: { holdAt: 'after-act-b' }, needs: ['a'] },
    ],
  };
  await client.start({ goal: 'a goal', plan }, { id });
  await until(() => arrived.has(`${id} after-act-b`));
  await terminate(id);
  const resumed = await client.resumeSaga(id);
  await undone(resumed);
  expectUndone(id);
  const { type, memo } = await client.temporal.workflow.getHandle(resumed.id).describe();
  expect([type, memo]).toMatchObject(['task', { goal: 'a goal' }]);
});

test.concurrent('a resume is rejected if another workflow has used the id', async () => {
  const id = 'used-again';
  for (const use of ['first', 'second']) {
    await begin(id, [worker('a', { holdAt: `${use} hold` }), worker('b', { holdAt: 'before-act-b' })]);
    await until(() => arrived.has(`${id} before-act-b`));
    await terminate(id);
    arrived.delete(`${id} before-act-b`);
    if (use === 'first') await undone(await client.resumeSaga(id));
  }
  await expect(client.resumeSaga(id)).rejects.toMatchObject({
    type: 'TaskExists',
    message: expect.stringMatching(/^used-again.resume resumes an earlier task with the id/) as string,
  });
});

test.concurrent('the longest possible id in any script can be resumed', async () => {
  const id = `größe-${'x'.repeat(194)}`;
  await begin(id, [worker('a', { holdAt: 'after-act-a' })]);
  await until(() => arrived.has(`${id} after-act-a`));
  await terminate(id);
  await undone(await client.resumeSaga(id));
  expect(effects(id, 'undo')).toEqual(['a']);
});

test.concurrent('a lock stays held after a terminate, and is free when the resume has ended', async () => {
  const id = 'locked';
  await begin(id, [worker('a', { holdAt: 'after-act-a' }, LONG_STEP)], { lock: 'order-42' });
  await until(() => arrived.has(`${id} after-act-a`));
  await terminate(id);
  expect(await client.lockHolder('order-42')).toMatchObject({ holder: { workflowId: id } });
  const resumed = await client.resumeSaga(id);
  expect(await client.lockHolder('order-42')).toMatchObject({ holder: { workflowId: id } });
  await undone(resumed);
  await until(async () => (await client.lockHolder('order-42')) === undefined);
});

describe('a resume is rejected', () => {
  const refused = async (id: string): Promise<string> => {
    const error: unknown = await client.resumeSaga(id).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ type: 'NothingToResume' });
    return String(error);
  };

  test.concurrent('for a running saga, with a hint to cancel it', async () => {
    await begin('running', [worker('a', { holdAt: 'before-act-a' })]);
    expect(await refused('running')).toMatch(/has not ended.*cadre cancel running/);
    await terminate('running');
  });

  test.concurrent('for a saga that completed or was undone', async () => {
    await (await begin('completed', [worker('a')])).result();
    expect(await refused('completed')).toMatch(/ended by itself \(completed\)/);
    const failed = await begin('failed', [worker('a'), { id: 'b', agent: 'broken' }]);
    await failed.result().catch(() => undefined);
    expect(await refused('failed')).toMatch(/ended by itself \(failed\)/);
  });

  test.concurrent('for a saga without any started step', async () => {
    const nobody = new CadreClient(client.temporal, { cadre: 'nobody' });
    await client.temporal.workflow.start('saga', {
      workflowId: 'unbegun',
      taskQueue: 'nobody',
      args: [{ name: 'a saga', steps: [worker('a')] }],
    });
    await terminate('unbegun');
    await expect(nobody.resumeSaga('unbegun')).rejects.toMatchObject({ type: 'NothingToResume' });
    await expect(client.resumeSaga('unbegun')).rejects.toMatchObject({
      type: 'InputInvalid',
      message: 'unbegun belongs to the cadre "nobody", not to "cadre"',
    });
  });

  test.concurrent('for another workflow, whatever its input', async () => {
    await client.temporal.workflow.start('another', {
      workflowId: 'another',
      taskQueue: client.cadre,
      args: [{ lock: 'order-43', name: 'a saga', steps: [worker('a')] }],
    });
    await terminate('another');
    expect(await refused('another')).toMatch(/left nothing to undo/);
  });

  test.concurrent('for an unknown id', async () => {
    for (const id of ['nowhere', '']) {
      await expect(client.resumeSaga(id)).rejects.toMatchObject({ type: 'TaskNotFound' });
    }
  });
});

test.concurrent('a saga that continued as new is listed and described with the start of its first run', async () => {
  const id = 'continued';
  const before = Date.now();
  const saga = await begin(id, [
    ...STEPS.map((step) => worker(step)),
    worker('f', { holdAt: 'before-act-f' }),
  ]);
  await until(() => arrived.has(`${id} before-act-f`));
  const last = await client.temporal.workflow.getHandle(id).describe();
  const first = last.raw.workflowExecutionInfo?.firstRunId ?? '';
  expect(first).not.toBe(last.runId);
  const { startTime } = await client.temporal.workflow.getHandle(id, first).describe();
  const started = startTime.getTime();
  expect(started).toBeGreaterThan(before - 1000);
  expect(started).toBeLessThan(last.startTime.getTime());
  expect((await saga.describe()).startedAt).toBe(started);
  const startIn = async (status: () => Promise<{ id: string; startedAt: number }[]>): Promise<unknown> =>
    (await status()).find((one) => one.id === id)?.startedAt;
  // The list is about a second old.
  await until(async () => (await startIn(() => listed(100))) === started);
  await until(async () => (await startIn(open)) === started);
  opened.add(`${id} before-act-f`);
  await saga.result();
});

async function listed(limit: number): Promise<{ id: string; startedAt: number }[]> {
  const tasks = [];
  for await (const task of client.list({ limit })) tasks.push(task);
  return tasks;
}

async function open(): Promise<{ id: string; startedAt: number }[]> {
  const part = (await client.status()).open;
  return part.kind === 'read' ? [...part.value.latest] : [];
}
