// Attempts go to polls that never answer, as those of a frozen worker do. On a real server.
import { heartbeat } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { poolQueue } from '../../../src/core/naming/names';
import type { TaskState } from '../../../src/core/event-log/state';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { agent, step } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';

// One test runs three workers in a row, and each of them may have to wait for a poll of 60 s to end.
jest.setTimeout(400_000);

const attempts: Record<string, number[]> = {};
const retry = { maximumAttempts: 3, initialInterval: 10 };
/** If the server misses a heartbeat timeout, the attempt must not last for the default of 2 minutes. */
const limits = { heartbeatTimeout: 3000, startToClose: 20_000 };
const count = (name: string, attempt: number): number => (attempts[name] ??= []).push(attempt);
/** Each agent has its own pool, which no worker serves at first. */
const pooled = (name: string, succeedsAt: number, maximumAttempts = 3): AnyAgent =>
  agent(
    name,
    (_input, { attempt }) => {
      count(name, attempt);
      // This replaces the details of Cadre's heartbeat.
      heartbeat('own');
      if (attempt < succeedsAt) throw new Error(`attempt ${attempt} failed`);
      return 'done';
    },
    { pool: name, policy: { ...limits, retry: { ...retry, maximumAttempts } } },
  );
const agents = [
  pooled('all', 1),
  pooled('some', 3),
  pooled('never', Infinity),
  pooled('single', 1, 1),
  agent('booker', () => 'booked', {
    pool: 'booker',
    policy: limits,
    compensate: async (_undo, { attempt }) => void count('booker', attempt),
    compensation: { ...limits, retry: { ...retry, maximumAttempts: 2 } },
  }),
  agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('no', 'Broken')), {
    pool: 'broken',
    policy: limits,
  }),
  agent('plain', () => 'done', { pool: 'plain' }),
];

/** The default ledger is a file that all test files share. */
const ledger = new MemoryLedger();
let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(agents, { serve: ['main'] });
});
afterAll(() => cadre.close());

/** Takes `number` attempts from the queue of `pool`, and does nothing with them. */
async function swallow(pool: string, number: number) {
  const taken = [];
  while (taken.length < number) {
    const { temporal } = cadre.client;
    const task = await temporal.withDeadline(Date.now() + 70_000, () =>
      temporal.workflowService.pollActivityTaskQueue({
        namespace: cadre.server.namespace,
        taskQueue: { name: poolQueue('cadre', pool) },
        identity: 'frozen',
      }),
    );
    if (task.taskToken.length > 0) taken.push(task);
  }
  return taken;
}

/** Serves `pool` until `work` has ended. */
async function serve<Result>(pool: string, work: () => Promise<Result>): Promise<Result> {
  const { connection, client } = cadre;
  const worker = await CadreWorker.create({
    connection,
    agents,
    artifacts: client.artifacts,
    ledger,
    roles: ['agents'],
    serve: [pool],
  });
  const running = worker.run();
  try {
    return await work();
  } finally {
    worker.shutdown();
    await running;
  }
}

const start = (name: string): Promise<TaskHandle> =>
  cadre.client.start({ goal: name, plan: { steps: [step(name, name)] } });

/** Returns the state that the log has derived from the history, after checking that the workflow has the same. */
async function stateOf(task: TaskHandle): Promise<TaskState> {
  const { state } = await task.describe();
  const own = await cadre.client.temporal.workflow.getHandle(task.id).query<{ state: TaskState }>('state');
  expect(state.steps).toEqual(own.state.steps);
  return state;
}

test.concurrent('a step continues after a frozen worker has taken all its attempts, and more', async () => {
  const task = await start('all');
  await swallow('all', 5);
  expect(await serve('all', () => task.result())).toEqual({ all: 'done' });
  expect(attempts['all']).toEqual([2]);
  expect((await stateOf(task)).steps['all']?.kind).toBe('completed');
});

test.concurrent('a step keeps the retries that a frozen worker has taken', async () => {
  const task = await start('some');
  await swallow('some', 2);
  expect(await serve('some', () => task.result())).toEqual({ some: 'done' });
  expect(attempts['some']).toEqual([2, 3]);
});

test.concurrent('an agent that always fails gets no more attempts than its policy allows', async () => {
  const task = await start('never');
  await swallow('never', 3);
  await expect(serve('never', () => task.result())).rejects.toThrow('attempt 3 failed');
  expect(attempts['never']).toEqual([2, 3]);
  await stateOf(task);
});

test.concurrent('the first attempt always counts', async () => {
  const task = await start('single');
  await swallow('single', 1);
  await expect(task.result()).rejects.toThrow('Timed out: HEARTBEAT');
});

test.concurrent('a compensation continues after a frozen worker has taken all its attempts', async () => {
  const steps = [step('book', 'booker'), step('fail', 'broken', { needs: ['book'] })];
  const task = await cadre.client.start({ goal: 'undo', plan: { steps } });
  await serve('booker', async () => {
    for await (const { type } of task.events({ follow: true })) if (type === 'stepCompleted') return;
  });
  await serve('broken', () => swallow('booker', 3));
  await expect(serve('booker', () => task.result())).rejects.toThrow('no');
  expect(attempts['booker']).toEqual([2]);
  expect((await stateOf(task)).compensations).toMatchObject([{ step: 'book', kind: 'undone' }]);
});

test.concurrent('the heartbeat timeout is 15 s unless the agent or the step sets one', async () => {
  const steps = [step('default', 'plain'), { ...step('own', 'plain'), policy: { heartbeatTimeout: 5000 } }];
  const task = await cadre.client.start({ goal: 'timeouts', plan: { steps } });
  const taken = await swallow('plain', 2);
  await task.cancel();
  const seconds = taken.map(({ activityId, heartbeatTimeout }) => [
    activityId,
    Number(heartbeatTimeout?.seconds),
  ]);
  expect(Object.fromEntries(seconds)).toEqual({ default: 15, own: 5 });
});
