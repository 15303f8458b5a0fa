// Tests tasks and sagas while the breakers of their agents refuse calls, on a real server.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { NativeConnection } from '@temporalio/worker';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { AnyAgent, Undo } from '../../../src/activities/define-agent';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { TemporalBreakers } from '../../../src/client/breaker/breakers';
import { sagaTimeline } from '../../../src/core/saga/saga-timeline';
import type { TaskEventType } from '../../../src/core/event-log/event';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import type { TaskState } from '../../../src/core/event-log/state';
import { MAIN } from '../../../src/core/naming/names';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { installRuntime } from '../../../src/workers/runtime';
import { agent } from '../../support/agents';
import { waitForAnswers } from '../../support/breaker-answers';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { longTest } from '../../support/long-test';

/** Behaviour of an agent's provider, by the agent's name. */
class Provider {
  down = true;
  hangs = false;
  readonly attempts: {
    task: string;
    step: string;
    attempt: number;
    checkpoint: unknown;
    key: string;
    aborted: boolean;
  }[] = [];

  readonly act = async (_input: unknown, context: AgentContext): Promise<string> => {
    const { task, step, attempt, lastCheckpoint, idempotencyKey, signal } = context;
    this.attempts.push({
      task,
      step,
      attempt,
      checkpoint: lastCheckpoint,
      key: idempotencyKey,
      aborted: signal.aborted,
    });
    context.checkpoint({ reached: this.attempts.length });
    if (this.hangs) {
      await once(signal, 'abort');
      signal.throwIfAborted();
    }
    if (this.down) throw Object.assign(new Error('overloaded'), { status: 529 });
    return 'answered';
  };
}

const providers = new Map<string, Provider>();
const provider = (key: string): Provider => {
  const known = providers.get(key) ?? new Provider();
  providers.set(key, known);
  return known;
};

const HOUR = 60 * 60 * 1000;
/** Time limit in ms of tasks that must first wait, even on a busy machine. */
const TIME_LIMIT = 4000;
const opensAtOnce = (key: string, cooldown: number) => ({
  breaker: { key, window: { calls: 4 }, minimumCalls: 1, cooldown, cooldownMax: Math.max(cooldown, 2000) },
  retry: { initialInterval: 20, maximumAttempts: 3 },
});

const undone: string[] = [];
const undoes = {
  compensate: ({ outcome }: Undo<unknown, unknown>, { task, step }: { task: string; step: string }) =>
    void undone.push(`${task} ${step} ${outcome}`),
};
/** Returns the undone steps of one task. */
const undoneOf = ({ id }: { id: string }): string[] =>
  undone.filter((one) => one.startsWith(`${id} `)).map((one) => one.slice(id.length + 1));

const guarded = (name: string, cooldown: number, more: object = {}, policy: object = {}) =>
  agent(name, provider(name).act, { policy: { ...opensAtOnce(name, cooldown), ...policy }, ...more });

/** Descriptions and details of refusals that no breaker made. The agents `forger-INDEX` throw them. */
const FORGED: readonly (readonly [string, unknown])[] = [
  ['nothing', undefined],
  ['rubbish', { retryAfter: Number.NaN, attemptsUsed: 'x', why: { toString: 1, valueOf: 1 }, breaker: 7 }],
  ['fractions', { retryAfter: 0.5, attemptsUsed: 0.5 }],
  ['negatives', { retryAfter: -1, attemptsUsed: -5 }],
  ['a huge checkpoint', { retryAfter: 0, checkpoint: 'x'.repeat(200_000) }],
];
/** Number of calls of each `forger-INDEX`. */
const forgeries = FORGED.map(() => 0);
const gate: { open?: () => void } = {};
/** Ids of the tasks for which `deputy` was called. */
const deputies: string[] = [];
const deputy = agent('deputy', (_input, context) => {
  deputies.push(context.task);
  return 'from the deputy';
});
const effects: string[] = [];
const CADRE = 'steps';
const ledger = new MemoryLedger();
let server: DevServer;
let folder: string;
let environment: TestWorkflowEnvironment;
let client: CadreClient;

const team = [
  guarded('long', HOUR, undoes),
  guarded('long-too', HOUR, undoes),
  guarded('long-own', HOUR, undoes),
  guarded('long-pivot', HOUR, undoes),
  guarded('brief', 300, undoes),
  guarded('brief-asked', 1500, undoes),
  guarded('mailing', 300),
  guarded('relied', HOUR, {}, { onOpen: { fallback: 'deputy' } }),
  guarded('strict', HOUR, { skills: ['write'], ...undoes }, { onOpen: 'fail' }),
  guarded('chained', HOUR, { skills: ['draw'] }, { onOpen: { fallback: 'chained-2' } }),
  guarded('chained-2', HOUR, { skills: ['draw'] }, { onOpen: { fallback: 'chained-3' } }),
  agent(
    'chained-3',
    () => {
      throw ApplicationFailure.nonRetryable('cannot', 'Broken');
    },
    { skills: ['draw'] },
  ),
  agent('writer', () => 'written', { skills: ['write'] }),
  guarded('after-pivot', 300),
  guarded('terminated', 300),
  guarded('pivotal', 500, {}, { onOpen: { fallback: 'deputy' } }),
  guarded('relied-voter', HOUR, {}, { onOpen: { fallback: 'yes' } }),
  ...FORGED.map(([, details], index) =>
    agent(
      `forger-${index}`,
      () => {
        forgeries[index] = (forgeries[index] ?? 0) + 1;
        throw ApplicationFailure.create({
          type: 'BreakerOpen',
          message: 'not now',
          nonRetryable: true,
          ...(details === undefined ? {} : { details: [details] }),
        });
      },
      { ...undoes, policy: { retry: { maximumAttempts: 2, initialInterval: 10 } } },
    ),
  ),
  agent('painter', () => 'painted', { skills: ['draw'] }),
  deputy,
  agent('does', () => 'done', undoes),
  agent('yes', () => ({ choice: 'yes' })),
  agent('broken', () => {
    throw ApplicationFailure.nonRetryable('it is broken', 'Broken');
  }),
  agent(
    'effective',
    async (_input, { once: effect, step }) => {
      await effect('mail', () => void effects.push(step));
      return provider('effective').down ? Promise.reject(overloaded()) : 'sent';
    },
    { policy: opensAtOnce('effective', 300) },
  ),
];

function overloaded(): Error {
  return Object.assign(new Error('overloaded'), { status: 529 });
}

/** Returns an agent with its own pool. The test starts and stops the workers of the pool. */
const pooled = (name: string, { act }: Provider): AnyAgent =>
  agent(name, act, { pool: name, policy: opensAtOnce(name, 300) });
const narrow = [
  agent('gate', () => new Promise<string>((resolve) => (gate.open = () => resolve('opened'))), {
    pool: 'narrow',
  }),
  guarded('relying', HOUR, { pool: 'narrow' }, { onOpen: { fallback: 'deputy' } }),
];
/** Agents that have no worker until the next deployment. */
const deployed = [
  agent('later', () => 'not asked', { pool: 'deployed' }),
  agent('before', () => 'not asked', {
    pool: 'deployed',
    policy: { ...opensAtOnce('before', HOUR), onOpen: { fallback: 'gone' } },
  }),
  agent('gone', () => 'not asked', { pool: 'deployed' }),
];

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  environment = await TestWorkflowEnvironment.createFromExistingServer({ address: server.address });
  folder = await mkdtemp(join(tmpdir(), 'cadre-steps-test-'));
  const pools = [
    ...narrow,
    ...deployed,
    pooled('handed', provider('handed')),
    pooled('asking', provider('asking')),
  ];
  await startWorker([...team, ...pools], {
    serve: [MAIN],
    // Leads without an election.
    term: 1,
    workflowsPath: join(__dirname, 'workflows.ts'),
  });
  client = new CadreClient(environment.client, { cadre: CADRE, artifacts: new FileArtifactStore(folder) });
  // Runs one agent at a time.
  await startWorker([...narrow, deputy], { roles: ['agents'], serve: ['narrow'], concurrency: 1 });
});
afterAll(async () => {
  await Promise.all(stops.map((stop) => stop()));
  await rm(folder, { recursive: true, force: true });
  await environment.teardown();
  await server.stop();
});

/** Functions that stop the workers. */
const stops: (() => Promise<void>)[] = [];

/** Starts a worker of the team. Returns a function that stops it. */
async function startWorker(
  agents: readonly AnyAgent[],
  options: Partial<CadreWorkerOptions>,
): Promise<() => Promise<void>> {
  // A connection can have only one worker per queue.
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await CadreWorker.create({
    connection,
    cadre: CADRE,
    agents,
    artifacts: new FileArtifactStore(folder),
    ledger,
    shutdownGrace: 100,
    ...options,
  });
  const running = worker.run();
  const stop = async (): Promise<void> => {
    worker.shutdown();
    await running;
    await connection.close();
  };
  let stopped: Promise<void> | undefined;
  stops.push(() => (stopped ??= stop()));
  return () => (stopped ??= stop());
}

/** Starts a worker for the pool of one agent, which behaves like `of`. */
const startPool = (name: string, of: Provider): Promise<() => Promise<void>> =>
  startWorker([pooled(name, of)], { roles: ['agents'], serve: [name] });

type Steps = Parameters<CadreClient['startSaga']>[0]['steps'];
const saga = (steps: readonly object[], more: object = {}): Promise<TaskHandle> =>
  client.startSaga({ name: 'a saga', steps: steps as Steps, ...more });
const task = (steps: readonly object[], more: object = {}): Promise<TaskHandle> =>
  client.start({ goal: 'a goal', plan: { steps: steps as never }, ...more });
const doing = (id: string, name: string, more: object = {}): object => ({
  id,
  agent: name,
  instruction: `do ${id}`,
  ...more,
});

async function own(type: string, input: unknown): Promise<TaskHandle> {
  const workflowId = `${type}-${randomUUID()}`;
  await environment.client.workflow.start(type, {
    workflowId,
    taskQueue: CADRE,
    args: [input],
  });
  return client.task(workflowId);
}

/** Opens the breaker of `name` with another task. An open breaker stays open. */
function open(name: string): Promise<void> {
  const known = opened.get(name) ?? opens(name);
  opened.set(name, known);
  return known;
}
const opened = new Map<string, Promise<void>>();

async function opens(name: string): Promise<void> {
  const { attempts } = provider(name);
  const opening = await client.startSaga({ name: 'opens', steps: [doing('opens', name)] as Steps });
  await until(() => attempts.length > 0);
  await until(async () => (await client.breakers.read(name)).kind === 'open');
  await opening.cancel();
  await opening.result().catch(() => undefined);
}

async function log(of: TaskHandle): Promise<LoggedTaskEvent[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of of.events()) events.push(event);
  return events;
}

async function ofType<Type extends TaskEventType>(
  of: TaskHandle,
  type: Type,
): Promise<(LoggedTaskEvent & { type: Type })[]> {
  const events = await log(of);
  return events.filter((event): event is LoggedTaskEvent & { type: Type } => event.type === type);
}

/** Follows the log until it has `count` matching events of `type`. Throws if the task ends first. */
async function logged<Type extends TaskEventType>(
  of: TaskHandle,
  type: Type,
  times = 1,
  holds: (event: LoggedTaskEvent & { type: Type }) => boolean = () => true,
): Promise<void> {
  let left = times;
  for await (const event of of.events({ follow: true })) {
    if (event.type === type && holds(event as LoggedTaskEvent & { type: Type })) left -= 1;
    if (left === 0) return;
  }
  throw new Error(`The log of ${of.id} lacks ${left} events ${type}`);
}

const waits = (of: TaskHandle, times = 1): Promise<void> => logged(of, 'stepRefused', times);
/** Waits until a step is refused after an attempt. */
const waitsBegun = (of: TaskHandle): Promise<void> =>
  logged(of, 'stepRefused', 1, ({ began }) => began === true);

/** Approves `step` this many times. Returns the hashes of the questions. */
async function approve(of: TaskHandle, step: string, times: number): Promise<string[]> {
  const hashes: string[] = [];
  while (hashes.length < times) {
    await logged(of, 'approvalRequested', hashes.length + 1);
    const { hash } = await of.question(step);
    hashes.push(hash);
    await of.answer(step, 'yes', { hash });
  }
  return hashes;
}

/** Returns the state of the workflow, and checks that the log gives the same state. */
async function stateOf(of: TaskHandle): Promise<TaskState> {
  const { state } = await environment.client.workflow.getHandle(of.id).query<{ state: TaskState }>('state');
  expect((await of.describe()).state).toEqual(state);
  return state;
}
const attemptsOf = (name: string, { id }: TaskHandle) =>
  provider(name).attempts.filter((one) => one.task === id);

// These tests run concurrently, because they mostly wait. Each has its own agents, or shares those whose
// breakers stay open.
test.concurrent('a saga that waits for a breaker does not undo a step that never started when its time is over', async () => {
  await open('long');
  const waiting = await saga([doing('a', 'does'), doing('b', 'long')], { timeLimit: TIME_LIMIT });
  await expect(waiting.result()).rejects.toMatchObject({ type: 'TimeLimitReached' });
  expect(undoneOf(waiting)).toEqual(['a completed']);
  expect((await stateOf(waiting)).phase.kind).toBe('compensated');
  const { up, down } = sagaTimeline(await log(waiting));
  expect(up).toMatchObject([
    { step: 'a', state: 'completed' },
    { step: 'b', state: 'waiting', attempts: 0 },
  ]);
  expect(down).toMatchObject([{ step: 'a', state: 'undone' }]);
});

longTest.concurrent(
  'a saga that waits for a breaker undoes a started step with an unknown outcome when its time is over',
  async () => {
    const waiting = await saga([doing('b', 'long-too')], { timeLimit: TIME_LIMIT });
    await waitsBegun(waiting);
    await expect(waiting.result()).rejects.toMatchObject({ type: 'TimeLimitReached' });
    expect(undoneOf(waiting)).toEqual(['b unknown']);
    await stateOf(waiting);
  },
);

longTest.concurrent(
  'a saga that waits for a breaker is resumed after a terminate, and undoes only the steps that had started',
  async () => {
    await open('long');
    const never = await saga([doing('a', 'does'), doing('b', 'long')]);
    await waits(never);
    await environment.client.workflow.getHandle(never.id).terminate();
    const resumed = await client.resumeSaga(never.id);
    await expect(resumed.result()).rejects.toMatchObject({ type: 'TerminatedBefore' });
    expect(undoneOf(resumed)).toEqual(['a completed']);
    await stateOf(resumed);
  },
);

longTest.concurrent(
  'a saga that waits for a breaker ends at once if another of its steps fails',
  async () => {
    await open('long');
    const failing = await task([doing('a', 'long'), doing('b', 'broken')]);
    await expect(failing.result()).rejects.toMatchObject({ type: 'StepFailed' });
    expect(undoneOf(failing)).toEqual([]);
    await stateOf(failing);
  },
);

longTest.concurrent(
  'a saga that waits for a breaker can undo a step whose agent has an open breaker',
  async () => {
    await open('mailing');
    provider('mailing').down = false;
    const failing = await saga([
      doing('a', 'deputy', { compensate: { agent: 'mailing' } }),
      doing('b', 'broken'),
    ]);
    await expect(failing.result()).rejects.toMatchObject({ type: 'StepFailed' });
    expect(await ofType(failing, 'compensated')).toHaveLength(1);
    await stateOf(failing);
  },
);

test.concurrent('a step that needs another approval keeps its attempts and its checkpoint', async () => {
  provider('brief-asked').down = true;
  const asking = await saga([doing('a', 'brief-asked', { approval: { validFor: 1000 } })]);
  // The approval expires before the breaker admits the step.
  let asked = 0;
  for await (const event of asking.events({ follow: true })) {
    if (event.type !== 'approvalRequested') continue;
    if (attemptsOf('brief-asked', asking).length > 0) provider('brief-asked').down = false;
    asked += 1;
    await asking.answer('a', 'yes', { hash: event.hash });
  }
  expect(await asking.result()).toEqual({ a: 'answered' });
  expect(asked).toBeGreaterThanOrEqual(2);
  expect(attemptsOf('brief-asked', asking)).toMatchObject([
    { attempt: 1 },
    { attempt: 2, checkpoint: { reached: expect.any(Number) } },
  ]);
  await stateOf(asking);
});

test.concurrent('an effect happens once, and the key stays the same', async () => {
  provider('effective').down = true;
  const sending = await saga([doing('a', 'effective')]);
  await waits(sending, 2);
  provider('effective').down = false;
  expect(await sending.result()).toEqual({ a: 'sent' });
  expect(effects).toEqual(['a']);
});

test.concurrent('the idempotency key is that of the first attempt', async () => {
  provider('brief').down = true;
  const waiting = await saga([doing('a', 'brief')]);
  await waits(waiting, 2);
  provider('brief').down = false;
  await waiting.result();
  expect(new Set(attemptsOf('brief', waiting).map(({ key }) => key)).size).toBe(1);
});

test.concurrent('a fallback needs its own approval', async () => {
  await open('relied');
  const asking = await saga([doing('a', 'relied', { approval: {} })]);
  const hashes = await approve(asking, 'a', 2);
  expect(await asking.result()).toEqual({ a: 'from the deputy' });
  expect(new Set(hashes).size).toBe(2);
  await stateOf(asking);
});

longTest.concurrent('a fallback leaves no waiting entry in the timeline', async () => {
  await open('relied');
  const done = await saga([doing('a', 'relied')]);
  await done.result();
  expect(sagaTimeline(await log(done)).up.filter(({ state }) => state === 'waiting')).toEqual([]);
});

longTest.concurrent('a fallback does not count as a reassignment by the leader', async () => {
  await open('chained-2');
  await open('chained');
  const given = await task([doing('a', 'chained')]);
  expect(await given.result()).toEqual({ a: 'painted' });
  await stateOf(given);
});

longTest.concurrent(
  'a custom workflow with a saga undoes a step that may have happened when it no longer waits for it',
  async () => {
    const going = await own('impatient', { agent: 'long-own' });
    await waitsBegun(going);
    const handle = environment.client.workflow.getHandle(going.id);
    await handle.signal('moveOn');
    await handle.result();
    expect(undoneOf(going)).toEqual(['one unknown']);
    await stateOf(going);
  },
);

longTest.concurrent('a custom workflow with a saga also undoes it if it continues to a pivot', async () => {
  const going = await own('impatientPivot', { agent: 'long-pivot' });
  await waitsBegun(going);
  const handle = environment.client.workflow.getHandle(going.id);
  await handle.signal('moveOn');
  await handle.result();
  expect(undoneOf(going)).toEqual(['one unknown']);
  await stateOf(going);
});

longTest.concurrent(
  'a custom workflow with a saga ends at once if a step fails while another waits',
  async () => {
    await open('long');
    const going = await own('beside', { agent: 'long' });
    await expect(environment.client.workflow.getHandle(going.id).result()).rejects.toThrow('failed');
    expect(undoneOf(going)).toEqual([]);
    await stateOf(going);
  },
);

test.concurrent('a custom workflow with a saga needs a separate approval for a fallback', async () => {
  await open('relied');
  const going = await own('single', { agent: 'relied', approval: {} });
  const hashes = await approve(going, 'one', 2);
  await environment.client.workflow.getHandle(going.id).result();
  expect(new Set(hashes).size).toBe(2);
  await stateOf(going);
});

longTest.concurrent('a refused pivot does not use its fallback after the saga was cancelled', async () => {
  await open('relying');
  const blocking = await saga([doing('holds', 'gate')]);
  await until(() => gate.open !== undefined);
  const cancelled = await saga([doing('a', 'relying', { kind: 'pivot' })]);
  await logged(cancelled, 'stepScheduled');
  await cancelled.cancel();
  await logged(cancelled, 'cancelRequested');
  gate.open?.();
  await expect(cancelled.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(deputies).not.toContain(cancelled.id);
  await blocking.result();
  await stateOf(cancelled);
});

longTest.concurrent('a pivot that never started stops waiting when the saga is cancelled', async () => {
  await open('long');
  const waiting = await saga([doing('a', 'does'), doing('b', 'long', { kind: 'pivot' })]);
  await waits(waiting);
  await waiting.cancel();
  await expect(waiting.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(undoneOf(waiting)).toEqual(['a completed']);
  await stateOf(waiting);
});

longTest.concurrent('a pivot that has started stays with its agent, and a cancel has no effect', async () => {
  provider('pivotal').down = true;
  const waiting = await saga([doing('a', 'does'), doing('b', 'pivotal', { kind: 'pivot' })]);
  await waitsBegun(waiting);
  await waiting.cancel();
  provider('pivotal').down = false;
  expect(await waiting.result()).toEqual({ b: 'answered' });
  expect(undoneOf(waiting)).toEqual([]);
  expect(await ofType(waiting, 'stepFellBack')).toEqual([]);
  await stateOf(waiting);
});

longTest.concurrent('a pivot lets later steps wait on, even if the saga is cancelled', async () => {
  provider('after-pivot').down = true;
  const waiting = await saga([
    doing('a', 'does', { kind: 'pivot' }),
    doing('b', 'after-pivot', { kind: 'retryable' }),
  ]);
  await waits(waiting);
  await waiting.cancel();
  await waits(waiting, 2);
  provider('after-pivot').down = false;
  expect(await waiting.result()).toEqual({ b: 'answered' });
  await stateOf(waiting);
});

longTest.concurrent('a pivot lets later steps keep their attempts over a terminate', async () => {
  provider('terminated').down = true;
  const cut = await saga([
    doing('a', 'does', { kind: 'pivot' }),
    doing('b', 'terminated', { kind: 'retryable' }),
  ]);
  await waitsBegun(cut);
  await environment.client.workflow.getHandle(cut.id).terminate();
  provider('terminated').down = false;
  const resumed = await client.resumeSaga(cut.id);
  expect(await resumed.result()).toEqual({ b: 'answered' });
  expect(provider('terminated').attempts.at(-1)).toMatchObject({
    attempt: 2,
    checkpoint: { reached: expect.any(Number) as number },
  });
  await stateOf(resumed);
});

longTest.concurrent('a pivot that was refused can be reassigned by the leader', async () => {
  await open('strict');
  const given = await task([doing('a', 'strict', { kind: 'pivot' })]);
  expect(await given.result()).toEqual({ a: 'written' });
  await stateOf(given);
});

test.concurrent.each(FORGED.map(([what], index) => [what, index] as const))(
  'an error of an agent that looks like a refusal with %s as its details is an ordinary failure',
  async (_what, index) => {
    const forging = await saga([doing('a', `forger-${index}`)]);
    let end: unknown;
    void forging.result().then(
      () => (end = 'completed'),
      (error: unknown) => (end = error),
    );
    // If it counted as a refusal, the step would wait, or be called again and again.
    await until(() => end !== undefined || (forgeries[index] ?? 0) > 4);
    expect(end).toMatchObject({ type: 'StepFailed' });
    expect(undoneOf(forging)).toEqual(['a unknown']);
  },
);

const vote = (agents: string[], more: object = {}): object => ({
  id: 'v',
  instruction: 'yes or no?',
  vote: { agents, choices: ['yes', 'no'], ...more },
});

longTest.concurrent(
  'a vote whose voters all wait is decided by the leader when its time is over',
  async () => {
    await open('long');
    const voting = await task([vote(['long', 'long', 'long'], { timeLimit: 1000 })]);
    await expect(voting.result()).rejects.toMatchObject({ type: 'StepFailed' });
    await stateOf(voting);
  },
);

longTest.concurrent('a vote ends at once if its task is cancelled', async () => {
  await open('long');
  const voting = await task([vote(['long', 'yes', 'long'])]);
  await logged(voting, 'ballotRefused', 2);
  await voting.cancel();
  await expect(voting.result()).rejects.toMatchObject({ type: 'Cancelled' });
});

test.concurrent('a vote can be decided by fallbacks', async () => {
  await open('relied-voter');
  const voting = await task([vote(['relied-voter', 'relied-voter', 'yes'])]);
  expect(await voting.result()).toMatchObject({ v: { choice: 'yes' } });
  await stateOf(voting);
});

longTest.concurrent('a vote counts voters with a final refusal as invalid', async () => {
  await open('strict');
  const voting = await task([vote(['strict', 'yes', 'yes'])]);
  expect(await voting.result()).toMatchObject({ v: { choice: 'yes' } });
  await stateOf(voting);
});

longTest.concurrent(
  'a new deployment can make a step wait for a breaker that the task does not know, and assigns no step to a removed agent',
  async () => {
    const waiting = await saga([doing('a', 'later', { approval: {} })]);
    const falling = await saga([doing('a', 'before', { approval: {} })]);
    for (const one of [waiting, falling]) await logged(one, 'approvalRequested');
    const now = [guarded('later', 300, { pool: 'deployed' }), guarded('before', 300, { pool: 'deployed' })];
    await startWorker(now, { roles: ['agents'], serve: ['deployed'] });
    for (const one of [waiting, falling]) {
      const { hash } = await one.question('a');
      await one.answer('a', 'yes', { hash });
    }
    await waits(waiting, 2);
    provider('later').down = false;
    expect(await waiting.result()).toEqual({ a: 'answered' });
    await logged(falling, 'stepFellBack');
    const { hash } = await falling.question('a');
    await falling.answer('a', 'yes', { hash });
    await expect(falling.result()).rejects.toMatchObject({ details: { failed: { agent: 'gone' } } });
  },
);

test.concurrent('a worker that stops during a probe releases the permit, and uses up no attempt', async () => {
  waitForAnswers(TemporalBreakers, 'handed');
  const here = provider('handed');
  const there = new Provider();
  const stopFirst = await startPool('handed', here);
  const waiting = await saga([doing('a', 'handed')]);
  await waits(waiting);
  Object.assign(here, { down: false, hangs: true });
  await until(() => here.attempts.length === 2);
  there.down = false;
  await startPool('handed', there);
  await stopFirst();
  expect(await waiting.result()).toEqual({ a: 'answered' });
  expect(there.attempts).toMatchObject([{ attempt: 2, checkpoint: { reached: 2 } }]);
  await until(async () => (await client.breakers.read('handed')).kind === 'closed');
});

longTest.concurrent('a worker that stops while calls ask the breaker loses none of them', async () => {
  const both = provider('asking');
  let stop = await startPool('asking', both);
  const all = await Promise.all([1, 2, 3, 4].map(() => saga([doing('a', 'asking')])));
  for (const _round of [1, 2, 3]) {
    const next = await startPool('asking', both);
    await stop();
    stop = next;
  }
  both.down = false;
  for (const one of all) expect(await one.result()).toEqual({ a: 'answered' });
});
