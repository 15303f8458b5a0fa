// Sweeps on a real server: with many ended tasks, ten sweeps at once, and sweeps of workers that start.
import { randomUUID } from 'node:crypto';
import { Client } from '@temporalio/client';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { TemporalLocks } from '../../../src/client/saga/locks';
import type { SweepReport, SweptExecution } from '../../../src/client/task/resume';
import { taskRoot } from '../../../src/core/event-log/start-events';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { StartingSweep } from '../../../src/workers/saga/sweep';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** `do|undo ROOT STEP`, in order. Only the first attempt of a step is listed. */
const world: string[] = [];
/** `ROOT STEP` for each undo that is held. The value is true once that undo has begun. */
const heldUndos = new Map<string, boolean>();
const ended = new AbortController();
let cadre: ServerCadre;
let client: CadreClient;

const AGENTS = [
  agent(
    'worker',
    async (input, { idempotencyKey, step, signal, attempt }) => {
      if (attempt === 1) world.push(`do ${idempotencyKey.split('/')[0]} ${step}`);
      if (input === 'hold') {
        await until(() => signal.aborted || ended.signal.aborted);
        throw signal.reason;
      }
    },
    {
      // A resume waits for startToClose. A held step stays open through its many attempts.
      policy: { startToClose: 5000, heartbeatTimeout: 5000, retry: { maximumAttempts: 1000 } },
      compensate: async (_undo, { idempotencyKey, step, signal }) => {
        const undo = `${idempotencyKey.split('/')[0]} ${step}`;
        if (heldUndos.has(undo)) {
          heldUndos.set(undo, true);
          await until(() => signal.aborted || ended.signal.aborted);
          throw signal.reason;
        }
        world.push(`undo ${undo}`);
      },
    },
  ),
];

beforeAll(async () => {
  cadre = await startServerCadre(AGENTS, { roles: ['workflows', 'agents'] });
  client = cadre.client;
});

afterAll(async () => {
  ended.abort();
  await cadre.close();
});

/** Starts a saga of two steps. The second one is held. */
async function begin(id: string, to: CadreClient = client): Promise<void> {
  const steps = [
    { id: 'a', agent: 'worker', input: 'go' },
    { id: 'b', agent: 'worker', input: 'hold' },
  ];
  const options = { workflowId: id, taskQueue: to.cadre, args: [{ name: id, steps }] };
  await to.temporal.workflow.start('saga', options);
}

async function beginHeld(id: string, to: CadreClient = client): Promise<void> {
  const before = world.filter((line) => line === `do ${id} b`).length;
  await begin(id, to);
  await until(() => world.filter((line) => line === `do ${id} b`).length > before);
}

async function cutOff(id: string, to: CadreClient = client): Promise<void> {
  await beginHeld(id, to);
  await to.temporal.workflow.getHandle(id).terminate();
}

const undone = (id: string): string[] => world.filter((line) => line.startsWith(`undo ${id} `));

/** Waits until the server lists `count` terminated workflows, which takes about a second. */
async function listed(count: number, to: CadreClient = client): Promise<void> {
  const query = `TaskQueue = "${to.cadre}" AND ExecutionStatus IN ("Terminated", "TimedOut")`;
  await until(async () => (await to.temporal.workflow.count(query)).count >= count);
}

const of = ({ executions }: SweepReport, id: string): SweptExecution | undefined =>
  executions.find((one) => one.id === id);

/** Starts a worker of `to`. Its end resolves when it has stopped. */
async function startWorker(
  to: CadreClient,
  roles: CadreWorkerOptions['roles'] = ['workflows', 'agents'],
): Promise<() => Promise<void>> {
  const worker = await CadreWorker.create({
    connection: cadre.connection,
    cadre: to.cadre,
    agents: AGENTS,
    artifacts: client.artifacts,
    shutdownGrace: 100,
    roles: [...(roles ?? [])],
  });
  const running = worker.run();
  return async () => {
    worker.shutdown();
    await running;
  };
}

const clientOf = (name: string): CadreClient =>
  new CadreClient(client.temporal, { cadre: name, artifacts: client.artifacts });

test('ten concurrent sweeps resume each interrupted saga once, ignore all others, and can be repeated', async () => {
  const many = clientOf('many');
  const stop = await startWorker(many);
  const ids = ['one', 'two', 'three'];
  await Promise.all(ids.map((id) => cutOff(id, many)));
  await beginHeld('runs', many);
  await beginHeld('cancelled', many);
  await many.task('cancelled').cancel();
  await many
    .task('cancelled')
    .result()
    .catch(() => undefined);
  await many.temporal.workflow.start('another', { workflowId: 'another', taskQueue: 'many' });
  await many.temporal.workflow.getHandle('another').terminate();
  await listed(4, many);
  const reports = await Promise.all(Array.from({ length: 10 }, () => many.sweepSagas()));
  for (const id of ids) {
    const kinds = reports.map((report) => of(report, id)?.kind);
    expect(kinds.filter((kind) => kind === 'resumed')).toHaveLength(1);
    expect(kinds.filter((kind) => kind === 'resumedBefore')).toHaveLength(9);
    await many
      .task(`${id}.resume`)
      .result()
      .catch(() => undefined);
    expect(undone(id)).toEqual([`undo ${id} b`, `undo ${id} a`]);
  }
  const again = await many.sweepSagas();
  expect(again).toEqual({
    executions: expect.arrayContaining([
      ...ids.map(
        (id) => expect.objectContaining({ id, kind: 'resumedBefore', as: `${id}.resume` }) as unknown,
      ),
      expect.objectContaining({ id: 'another', kind: 'nothingToResume' }),
    ]) as unknown,
    locks: [],
  });
  expect(again.executions).toHaveLength(4);
  await many.temporal.workflow.getHandle('runs').terminate();
  await stop();
});

test('a resume that was interrupted before a worker began it is found automatically', async () => {
  const links = clientOf('links');
  const stopFirst = await startWorker(links);
  await cutOff('link', links);
  // With a worker, the resume could end before it is terminated.
  await stopFirst();
  await links.resumeSaga('link');
  await links.temporal.workflow.getHandle('link.resume').terminate();
  await listed(2, links);
  const report = await links.sweepSagas();
  expect(of(report, 'link')).toMatchObject({ kind: 'resumedBefore', as: 'link.resume' });
  expect(of(report, 'link.resume')).toMatchObject({ kind: 'resumed', as: 'link.resume.resume' });
  const stop = await startWorker(links);
  await links
    .task('link.resume.resume')
    .result()
    .catch(() => undefined);
  expect(undone('link')).toEqual(['undo link b', 'undo link a']);
  await stop();
});

test('a resume that was interrupted between two undos is found, and completes each undo once', async () => {
  const halves = clientOf('halves');
  const stop = await startWorker(halves);
  await cutOff('half', halves);
  heldUndos.set('half a', false);
  await halves.resumeSaga('half');
  await until(() => heldUndos.get('half a') === true);
  await halves.temporal.workflow.getHandle('half.resume').terminate();
  await listed(2, halves);
  expect(undone('half')).toEqual(['undo half b']);
  heldUndos.delete('half a');
  const report = await halves.sweepSagas();
  expect(of(report, 'half.resume')).toMatchObject({ kind: 'resumed', as: 'half.resume.resume' });
  await halves
    .task('half.resume.resume')
    .result()
    .catch(() => undefined);
  expect(undone('half')).toEqual(['undo half b', 'undo half a']);
  await stop();
});

test('an error in one saga does not stop the others', async () => {
  const odd = clientOf('odd');
  const stop = await startWorker(odd);
  await cutOff('other', odd);
  // A workflow that resumes something else has taken the id.
  await odd.temporal.workflow.start('saga', {
    workflowId: 'taken.resume',
    taskQueue: 'odd',
    args: [{ name: 'a saga', steps: [] }],
    memo: { resumes: randomUUID() },
  });
  await cutOff('taken', odd);
  await listed(2, odd);
  const report = await odd.sweepSagas();
  expect(of(report, 'taken')).toMatchObject({ kind: 'failed', failure: { type: 'TaskExists' } });
  expect(of(report, 'other')).toMatchObject({ kind: 'resumed' });
  await stop();
});

test('an interrupted saga is found even if its id was used again', async () => {
  const ids = clientOf('ids');
  const stop = await startWorker(ids);
  await cutOff('again', ids);
  await beginHeld('again', ids);
  await listed(1, ids);
  expect(of(await ids.sweepSagas(), 'again')).toMatchObject({ kind: 'resumed' });
  await ids
    .task('again.resume')
    .result()
    .catch(() => undefined);
  expect(undone('again')).toEqual(['undo again b', 'undo again a']);
  await ids.temporal.workflow.getHandle('again').terminate();
  await stop();
});

test('a run that a reset ended is ignored, because the next run continues it', async () => {
  const resets = clientOf('resets');
  const stop = await startWorker(resets);
  await beginHeld('reset', resets);
  const { workflowService, options } = resets.temporal;
  const handle = resets.temporal.workflow.getHandle('reset');
  const { runId } = await handle.describe();
  const { events } = await handle.fetchHistory();
  const firstTaskCompleted = events?.find((event) => event.workflowTaskCompletedEventAttributes)?.eventId;
  await workflowService.resetWorkflowExecution({
    namespace: options.namespace,
    workflowExecution: { workflowId: 'reset', runId },
    workflowTaskFinishEventId: firstTaskCompleted ?? null,
    requestId: randomUUID(),
  });
  await listed(1, resets);
  expect(of(await resets.sweepSagas(), 'reset')).toMatchObject({ runId, kind: 'nothingToResume' });
  await until(async () => (await resets.task('reset').describe()).state.steps['b']?.kind === 'scheduled');
  await until(() => world.filter((line) => line === 'do reset b').length === 2);
  await resets.temporal.workflow.getHandle('reset').terminate();
  await listed(2, resets);
  const { executions } = await resets.sweepSagas();
  expect(executions.find((one) => one.runId !== runId)).toMatchObject({ id: 'reset', kind: 'resumed' });
  await stop();
});

test('the keys of ended holders are released', async () => {
  const locked = clientOf('locked');
  const stop = await startWorker(locked);
  await beginHeld('holder', locked);
  const { raw } = await locked.temporal.workflow.getHandle('holder').describe();
  const root = taskRoot('holder', raw.workflowExecutionInfo?.firstRunId ?? '');
  await new TemporalLocks(client.temporal, 'locked').acquire('order-42', { workflowId: 'holder', root });
  expect((await locked.sweepSagas()).locks).toEqual([]);
  await locked.task('holder').cancel();
  await locked
    .task('holder')
    .result()
    .catch(() => undefined);
  await until(async () => (await locked.sweepSagas()).locks.length === 1);
  expect(await locked.lockHolder('order-42')).toBeUndefined();
  await stop();
});

test('a worker that starts resumes interrupted sagas, unless it only runs agents', async () => {
  const late = clientOf('late');
  const stop = await startWorker(late);
  await cutOff('unseen', late);
  await stop();
  await listed(1, late);
  const sweeps = jest.spyOn(StartingSweep.prototype, 'run');
  const stopAgents = await startWorker(late, ['agents']);
  expect(sweeps).not.toHaveBeenCalled();
  const stopWorkflows = await startWorker(late, ['workflows']);
  expect(sweeps).toHaveBeenCalledTimes(1);
  await sweeps.mock.results[0]?.value;
  await late
    .task('unseen.resume')
    .result()
    .catch(() => undefined);
  expect(undone('unseen')).toEqual(['undo unseen b', 'undo unseen a']);
  await stopAgents();
  await stopWorkflows();
});

test('the sweep of a starting worker never rejects, and stops at once on request', async () => {
  const clientThat = (next: () => Promise<never>): Client => {
    const temporal = new Client({ connection: client.temporal.connection });
    const list = { [Symbol.asyncIterator]: () => ({ next }) };
    jest.spyOn(temporal.workflow, 'list').mockReturnValue(list as never);
    return temporal;
  };
  const failing = clientThat(() => Promise.reject(new Error('no server')));
  await expect(new StartingSweep(failing, 'gone').run()).resolves.toBeUndefined();
  const waiting = new StartingSweep(
    clientThat(() => new Promise(() => undefined)),
    'gone',
  );
  const running = waiting.run();
  waiting.shutdown();
  await expect(running).resolves.toBeUndefined();
});
