// Votes whose workers stop or whose workflow is slow. They need a real server, because the time-skipping
// server fails if an activity is cancelled as it completes.
import { ApplicationFailure } from '@temporalio/common';
import { readFacts } from '../../src/client/event-log/history-reader';
import type { TaskHandle } from '../../src/assembly/task-handle';
import type { HistoryFact } from '../../src/core/event-log/history-facts';
import { MAIN } from '../../src/core/naming/names';
import type { Step } from '../../src/core/task/plan';
import type { TaskState } from '../../src/core/event-log/state';
import { TaskProjection } from '../../src/core/event-log/projection';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../src/workers/worker-options';
import { agent, step } from '../support/agents';
import { until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';

/** Gate that the test opens for waiting agents. */
class Gate {
  private readonly opened = new Set<() => void>();
  private isOpen = false;
  open(): void {
    this.isOpen = true;
    for (const go of this.opened) go();
  }
  wait(): Promise<void> {
    return this.isOpen ? Promise.resolve() : new Promise((resolve) => this.opened.add(resolve));
  }
}

const TERM = 7;
/** Maximum time in ms for a task that is about to end. */
const PATIENCE = 5000;
let asked: Gate;
/** Number of started agents `leaving`. */
let leavers: number;
let answer: Gate;
let stopping: Gate;
let stopped: Gate;

const aborted = (signal: AbortSignal) =>
  new Promise<never>((_resolve, reject) =>
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true }),
  );

const agents = [
  agent('yes', async () => {
    asked.open();
    await answer.wait();
    return 'yes';
  }),
  // Agent that ignores its signal and is slow to end.
  agent('deaf', async () => {
    asked.open();
    await stopped.wait();
    return 'deaf';
  }),
  agent(
    'leaving',
    async (_input, { signal }) => {
      leavers += 1;
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      stopping.open();
      await stopped.wait();
      throw signal.reason;
    },
    { pool: 'leaving' },
  ),
  agent('echo', (input) => input),
  agent('patient', (_input, { signal }) => aborted(signal)),
  agent('broken', () => {
    throw ApplicationFailure.nonRetryable('for good', 'Broken');
  }),
  agent('assigner', (_input, { signal }) => {
    asked.open();
    return aborted(signal);
  }),
];

let cadre: ServerCadre;
let leader: Running;
/** Workers of the current test. */
const workers = new Set<Running>();
const tasks = new Set<TaskHandle>();

interface Running {
  readonly stop: () => Promise<void>;
}

beforeAll(async () => {
  cadre = await startServerCadre(agents, { roles: ['agents'], serve: [MAIN], lease: 1500 });
  leader = await work({ roles: ['leader'], term: TERM });
  workers.delete(leader);
});

afterAll(async () => {
  await leader.stop();
  await cadre.close();
});

beforeEach(() => {
  leavers = 0;
  asked = new Gate();
  answer = new Gate();
  stopping = new Gate();
  stopped = new Gate();
});

afterEach(async () => {
  for (const gate of [answer, stopping, stopped]) gate.open();
  for (const task of tasks)
    await workflowOf(task)
      .terminate()
      .catch(() => undefined);
  tasks.clear();
  await Promise.all([...workers].map((worker) => worker.stop()));
});

/** Starts a worker, which stops at the end of the test at the latest. */
async function work(options: Partial<CadreWorkerOptions>): Promise<Running> {
  const worker = await CadreWorker.create({
    connection: cadre.connection,
    agents,
    artifacts: cadre.client.artifacts,
    shutdownGrace: 1,
    ...options,
  });
  const ended = worker.run();
  const running: Running = {
    async stop() {
      workers.delete(running);
      worker.shutdown();
      await ended;
    },
  };
  workers.add(running);
  return running;
}

async function start(...steps: readonly Step[]): Promise<TaskHandle> {
  const task = await cadre.client.start({ goal: 'a goal', plan: { steps } });
  tasks.add(task);
  return task;
}

const vote = (voters: readonly string[], more: object = {}): Step => ({
  id: 'a',
  instruction: 'vote',
  vote: { agents: voters, ...more },
});
const workflowOf = (task: TaskHandle) => cadre.client.temporal.workflow.getHandle(task.id);
const runWorkflows = () => work({ roles: ['workflows'] });
const runLeaving = () => work({ roles: ['agents'], serve: ['leaving'] });

async function factsOf(task: TaskHandle): Promise<HistoryFact[]> {
  const facts: HistoryFact[] = [];
  for await (const fact of readFacts(cadre.client.temporal, task.id)) facts.push(fact);
  return facts;
}

async function typesOf(task: TaskHandle): Promise<string[]> {
  const projection = new TaskProjection();
  return (await factsOf(task)).flatMap((fact) => projection.next(fact)).map(({ type }) => type);
}

const has = (task: TaskHandle, type: string) => async () => (await typesOf(task)).includes(type);
const count = async (task: TaskHandle, kind: HistoryFact['kind']) =>
  (await factsOf(task)).filter((fact) => fact.kind === kind).length;

/** Returns the status of the ended task, or `running` if it has not ended in time. */
async function statusOf(task: TaskHandle): Promise<string> {
  const ended = async () => (await workflowOf(task).describe()).status.name !== 'RUNNING';
  await until(ended, PATIENCE).catch(() => undefined);
  return (await workflowOf(task).describe()).status.name;
}

/** Checks that the state in the workflow equals the state from its history. */
async function expectSameState(task: TaskHandle): Promise<TaskState> {
  const { state } = await workflowOf(task).query<{ state: TaskState }>('state');
  const projection = new TaskProjection();
  for (const fact of await factsOf(task)) projection.next(fact);
  expect(state).toEqual(projection.state);
  return state;
}

/**
 * Stops the pool when `voters` voters have started in it. They know about the stop but have not ended yet.
 */
async function leave(pool: Running, voters = 1): Promise<{ readonly ended: Promise<void> }> {
  await until(() => leavers === voters);
  const ended = pool.stop();
  await stopping.wait();
  return { ended };
}

test('a ballot that is handed back after the vote leaves the decision unchanged', async () => {
  await runWorkflows();
  const pool = await runLeaving();
  const task = await start(vote(['yes', 'yes', 'leaving']));
  const { ended } = await leave(pool);
  answer.open();
  await until(has(task, 'voteDecided'));
  stopped.open();
  await ended;
  expect(await statusOf(task)).toBe('COMPLETED');
  expect((await expectSameState(task)).steps['a']).toMatchObject({ kind: 'completed' });
});

test('a ballot that is handed back after the time limit is not repeated', async () => {
  await runWorkflows();
  const pool = await runLeaving();
  const task = await start(vote(['echo', 'leaving'], { timeLimit: 1500 }));
  const { ended } = await leave(pool);
  await until(has(task, 'voteTimedOut'));
  stopped.open();
  await ended;
  expect(await statusOf(task)).toBe('COMPLETED');
  expect((await expectSameState(task)).steps['a']).toMatchObject({ kind: 'completed' });
});

test('a ballot that is handed back as the task is cancelled is not withdrawn', async () => {
  await runWorkflows();
  const pool = await runLeaving();
  const task = await start(vote(['leaving', 'leaving']));
  const { ended } = await leave(pool, 2);
  await task.cancel();
  await until(has(task, 'cancelRequested'));
  stopped.open();
  await ended;
  expect(await statusOf(task)).toBe('CANCELLED');
  await expectSameState(task);
});

test('a ballot that is handed back while the vote is open is cast by another worker', async () => {
  await runWorkflows();
  const pool = await runLeaving();
  const task = await start(vote(['yes', 'leaving'], { quorum: 'unanimous' }));
  const { ended } = await leave(pool);
  stopped.open();
  await ended;
  await runLeaving();
  await until(() => leavers === 2);
  expect((await typesOf(task)).filter((type) => type === 'ballotRequested')).toHaveLength(3);
  const { steps } = await expectSameState(task);
  expect(steps['a']).toMatchObject({ kind: 'voting', spoiled: 0, withdrawn: 0 });
});

test.each([
  ['before', { timeLimit: 6000 }, 'quorum'],
  ['after', { timeLimit: 1000 }, 'leader'],
] as const)(
  'ballots from %s the time limit are distinguished, even if the workflow gets all at once',
  async (when, more, by) => {
    const workflows = await runWorkflows();
    const task = await start(vote(['echo', 'yes', 'yes'], more));
    await until(async () => (await count(task, 'activityCompleted')) === 2);
    await workflows.stop();
    const limit = () => until(async () => (await count(task, 'timerFired')) === 1);
    if (when === 'after') await limit();
    answer.open();
    await until(async () => (await count(task, 'activityCompleted')) === 4);
    await limit();
    await runWorkflows();
    expect(await statusOf(task)).toBe('COMPLETED');
    expect((await expectSameState(task)).steps['a']).toMatchObject({ output: { value: { by } } });
    expect((await typesOf(task)).includes('voteTimedOut')).toBe(when === 'after');
  },
);

test('a step that needs a vote starts when that is decided, even if a voter still runs', async () => {
  await runWorkflows();
  answer.open();
  const task = await start(vote(['deaf', 'yes', 'yes']), step('b', 'echo', { input: { $output: 'a' } }));
  await until(async () => (await typesOf(task)).filter((type) => type === 'stepCompleted').length === 2);
  expect(await typesOf(task)).not.toContain('ballotWithdrawn');
  stopped.open();
  expect(await statusOf(task)).toBe('COMPLETED');
  await expectSameState(task);
});

test('a vote that cannot be decided stops the other steps at once', async () => {
  await runWorkflows();
  const task = await start(vote(['deaf', 'deaf'], { timeLimit: 500 }), step('b', 'patient'));
  await until(has(task, 'arbitrationFailed'));
  await until(has(task, 'stepCancelled'), PATIENCE);
  expect(await typesOf(task)).not.toContain('ballotWithdrawn');
});

test('a task that is cancelled before its workflow starts has no steps', async () => {
  const task = await start(vote(['yes', 'yes']));
  await task.cancel();
  await runWorkflows();
  expect(await statusOf(task)).toBe('CANCELLED');
  expect((await expectSameState(task)).steps).toEqual({});
});

test('a task that is cancelled while the leader looks for another agent is cancelled', async () => {
  await runWorkflows();
  const task = await start(step('a', 'broken'));
  await asked.wait();
  await task.cancel();
  expect(await statusOf(task)).toBe('CANCELLED');
});
