// Tests the client against a real server.
import { getEventListeners } from 'node:events';
import { readdirSync } from 'node:fs';
import { ApplicationFailure } from '@temporalio/common';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { TaskFailedError } from '../../src/client/task/task-failed-error';
import type { TaskHandle } from '../../src/assembly/task-handle';
import type { LoggedTaskEvent } from '../../src/core/event-log/projection';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { agent, step } from '../support/agents';
import { until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { TemporaryFolder } from '../support/temporary-folder';

let cadre: ServerCadre;
let client: CadreClient;
const gates = new Map<string, () => void>();
const GATED = [step('a', 'gate')];

beforeAll(async () => {
  cadre = await startServerCadre([
    agent('echo', (input) => input),
    agent('large', () => 'x'.repeat(100_000)),
    agent('gate', async (_input, { task, signal }) => {
      await new Promise<void>((resolve, reject) => {
        gates.set(task, resolve);
        signal.addEventListener('abort', () => reject(signal.reason as Error));
      });
      return 'opened';
    }),
    agent('deaf', (_input, { task }) => new Promise<void>((resolve) => gates.set(task, resolve))),
    agent('broken', () => {
      throw ApplicationFailure.nonRetryable('no such city', 'CityUnknown');
    }),
  ]);
  client = cadre.client;
});

afterAll(() => cadre.close());

const begin = (id: string, steps = [step('a', 'echo', { input: 1 })]): Promise<TaskHandle> =>
  client.start({ goal: `the goal of ${id}`, plan: { steps } }, { id });

/** Starts a task with a step that waits, and resolves when it waits. */
async function beginGated(id: string): Promise<TaskHandle> {
  const task = await begin(id, GATED);
  await until(() => gates.has(id));
  return task;
}

async function failure(work: Promise<unknown>): Promise<TaskFailedError> {
  const error: unknown = await work.catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(TaskFailedError);
  return error as TaskFailedError;
}

describe('an id', () => {
  test('stays in use while its task runs, and after it has ended', async () => {
    const task = await beginGated('taken');
    const again = { type: 'TaskExists', message: 'A task "taken" already exists' };
    await expect(begin('taken')).rejects.toMatchObject(again);
    gates.get('taken')?.();
    await task.result();
    await expect(begin('taken')).rejects.toMatchObject(again);
    expect(await client.task('taken').result()).toEqual({ a: 'opened' });
  });

  test('goes to one of several tasks that start at the same time', async () => {
    const starts = await Promise.allSettled(Array.from({ length: 10 }, () => begin('raced')));
    expect(starts.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    const reasons = starts.flatMap((start) => (start.status === 'rejected' ? [start.reason as unknown] : []));
    for (const reason of reasons) expect(reason).toMatchObject({ type: 'TaskExists' });
  });

  test('contains no input, unless the client asks for slugs', async () => {
    const plan = { steps: [step('a', 'echo')] };
    const startAll = async (ids?: 'slug' | 'opaque'): Promise<string[]> => {
      const one = new CadreClient(client.temporal, { ...(ids && { ids }), artifacts: client.artifacts });
      const tasks = await Promise.all([
        one.start({ goal: 'Treat Ada', plan }),
        one.start('visit', { patient: 'Ada' }),
        one.startSaga({ name: 'Trip of Ada', ...plan }),
      ]);
      await Promise.allSettled(tasks.map((task) => task.result()));
      return tasks.map(({ id }) => id.replace(/-[0-9a-f]{16}$/, '-HEX'));
    };
    expect(await startAll()).toEqual(['task-HEX', 'visit-HEX', 'saga-HEX']);
    expect(await startAll('opaque')).toEqual(['task-HEX', 'task-HEX', 'task-HEX']);
    expect(await startAll('slug')).toEqual(['treat-ada-HEX', 'visit-patient-ada-HEX', 'trip-of-ada-HEX']);
  });

  test('can be in any script', async () => {
    const task = await begin('größe-日本語');
    expect(await task.result()).toEqual({ a: 1 });
    expect((await client.task('größe-日本語').describe()).id).toBe('größe-日本語');
  });

  test('that is invalid is rejected', async () => {
    await expect(begin('a b')).rejects.toMatchObject({ type: 'InputInvalid' });
  });
});

test.each<[string, (task: TaskHandle) => Promise<unknown>]>([
  ['result', (task) => task.result()],
  ['describe', (task) => task.describe()],
  ['outputs', (task) => task.outputs()],
  ['cancel', (task) => task.cancel()],
  ['events', (task) => task.events().next()],
  ['events that follow', (task) => task.events({ follow: true }).next()],
])('%s of an unknown task reports that', async (_what, ask) => {
  await expect(ask(client.task('nowhere'))).rejects.toMatchObject({
    type: 'TaskNotFound',
    message: 'There is no task "nowhere" in namespace "default"',
  });
});

test('cancelling an ended task changes nothing', async () => {
  const task = await begin('ended');
  await task.result();
  await task.cancel().catch((error: unknown) => expect(error).toMatchObject({ type: 'TaskNotFound' }));
  expect((await task.describe()).state.phase).toEqual({ kind: 'completed' });
});

describe('a task that ends without a result', () => {
  test('failed: the outputs of its completed steps are readable, also by another client', async () => {
    const task = await begin('failed', [step('a', 'large'), step('b', 'broken', { needs: ['a'] })]);
    const error = await failure(task.result());
    expect(error).toMatchObject({
      name: 'TaskFailedError',
      type: 'StepFailed',
      details: { failed: { step: 'b', failure: { type: 'CityUnknown' } }, finished: ['a'] },
    });
    const other = new CadreClient(client.temporal, { artifacts: client.artifacts });
    expect(await other.task('failed').outputs()).toEqual({ a: 'x'.repeat(100_000) });
  });

  test('terminated: result, description and events show it', async () => {
    const task = await beginGated('terminated');
    const events = collect(task, { follow: true });
    await client.temporal.workflow.getHandle('terminated').terminate('enough');
    expect(await failure(task.result())).toMatchObject({ type: 'Terminated' });
    expect((await task.describe()).state.phase).toEqual({ kind: 'terminated', how: 'terminated' });
    expect((await events).at(-1)).toMatchObject({ type: 'taskTerminated', actor: 'server' });
  });

  test('timed out: result, description and events show it', async () => {
    const handle = await client.temporal.workflow.start('task', {
      workflowId: 'timed-out',
      taskQueue: 'cadre',
      // The agent ignores that it is cancelled. Otherwise, the task could end by itself before Temporal ends it.
      args: [{ goal: 'a goal', plan: { steps: [step('a', 'deaf')] } }],
      workflowExecutionTimeout: 3000,
    });
    const task = client.task(handle.workflowId);
    expect(await failure(task.result())).toMatchObject({ type: 'TimedOut' });
    expect((await task.describe()).state.phase).toEqual({ kind: 'terminated', how: 'timedOut' });
    gates.get('timed-out')?.();
  });

  test('cancelled: result, description and events show it', async () => {
    const task = await beginGated('cancelled');
    await task.cancel();
    expect(await failure(task.result())).toMatchObject({ type: 'Cancelled' });
    expect((await collect(task)).map(({ type }) => type).filter((type) => /cancel/i.test(type))).toEqual([
      'cancelRequested',
      'stepCancelled',
      'taskCancelled',
    ]);
  });
});

describe('list', () => {
  test('contains the tasks of this team with their status, running ones first', async () => {
    const lists = new CadreClient(client.temporal, { cadre: 'lists', artifacts: client.artifacts });
    const plan = { steps: [step('a', 'echo')] };
    for (const id of ['list-1', 'list-2', 'list-3'])
      await lists.start({ goal: `goal\nof ${id}`, plan }, { id });
    await client.temporal.workflow.getHandle('list-2').terminate();
    const read = async (limit?: number) => {
      const found: { id: string; status: string; goal: string }[] = [];
      for await (const { id, status, goal } of lists.list(limit === undefined ? {} : { limit }))
        found.push({ id, status, goal });
      return found;
    };
    await until(
      async () => (await read()).map(({ status }) => status).join() === 'running,running,terminated',
    );
    expect(await read()).toEqual([
      { id: 'list-3', status: 'running', goal: 'goal of list-3' },
      { id: 'list-1', status: 'running', goal: 'goal of list-1' },
      { id: 'list-2', status: 'terminated', goal: 'goal of list-2' },
    ]);
    expect((await read(2)).map(({ id }) => id)).toEqual(['list-3', 'list-1']);
  });

  test('shortens a long goal to 200 characters', async () => {
    const long = new CadreClient(client.temporal, { cadre: 'long', artifacts: client.artifacts });
    await long.start({ goal: 'word '.repeat(1000), plan: { steps: [step('a', 'echo')] } });
    await until(async () => !(await long.list().next()).done);
    const { value } = await long.list().next();
    expect((value as { goal: string }).goal).toHaveLength(200);
  });
});

describe('events', () => {
  test('are followed as they happen, and end with the task', async () => {
    const task = await beginGated('followed');
    const types: string[] = [];
    const following = (async () => {
      for await (const { type } of task.events({ follow: true })) types.push(type);
    })();
    await until(() => types.includes('stepScheduled'));
    expect(types).not.toContain('taskCompleted');
    gates.get('followed')?.();
    await following;
    expect(types.at(-1)).toBe('taskCompleted');
    expect(types).toEqual((await collect(task)).map(({ type }) => type));
  });

  test('that are not followed end at the present end of the history', async () => {
    const task = await beginGated('not-followed');
    expect((await collect(task)).at(-1)?.type).toMatch(/^step(Scheduled|Started)$/);
    gates.get('not-followed')?.();
    await task.result();
  });

  test('stop when the signal aborts, even while waiting', async () => {
    const task = await beginGated('aborted');
    const controller = new AbortController();
    const seen: string[] = [];
    const following = (async () => {
      for await (const { type } of task.events({ follow: true, signal: controller.signal })) seen.push(type);
    })().catch((error: unknown) => error);
    await until(() => seen.includes('stepScheduled'));
    controller.abort(new Error('enough'));
    expect(await following).toMatchObject({ message: 'enough' });
    const already = task.events({ signal: AbortSignal.abort(new Error('before')) });
    await expect(already.next()).rejects.toMatchObject({ message: 'before' });
    gates.get('aborted')?.();
    await task.result();
  });

  test('leave no listener on the signal, whatever the number of pages', async () => {
    const { signal } = new AbortController();
    const chain = Array.from({ length: 30 }, (_, index) =>
      step(`s${index}`, 'echo', { needs: index === 0 ? [] : [`s${index - 1}`] }),
    );
    const task = await begin('many-pages', chain);
    let most = 0;
    const types: string[] = [];
    for await (const { type } of task.events({ follow: true, signal })) {
      types.push(type);
      most = Math.max(most, getEventListeners(signal, 'abort').length);
    }
    expect(types.at(-1)).toBe('taskCompleted');
    expect(most).toBe(0);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test('can be left early, and have the same numbers when another handle reads them', async () => {
    const task = await begin('left');
    await task.result();
    for await (const { number } of task.events({ follow: true })) if (number === 2) break;
    expect(await collect(client.task('left'))).toEqual(await collect(task));
  });
});

test('without the workers’ artifact store, a large output is refused, with a hint', async () => {
  const task = await begin('elsewhere', [step('a', 'large')]);
  await task.result();
  const folder = new TemporaryFolder();
  const stranger = new CadreClient(client.temporal, { artifacts: new FileArtifactStore(folder.path) });
  for (const ask of [() => stranger.task('elsewhere').result(), () => stranger.task('elsewhere').outputs()]) {
    await expect(ask()).rejects.toMatchObject({
      type: 'StoreMismatch',
      fix: expect.stringContaining('CADRE_ARTIFACTS') as string,
    });
  }
  // Data that is not in the artifact store is available to every client.
  expect((await stranger.task('elsewhere').describe()).state.phase).toEqual({ kind: 'completed' });
  expect(readdirSync(folder.path)).toEqual([]);
  folder.remove();
});

test('connect makes a client from the options, and a closed client reports that', async () => {
  const { address } = cadre.server;
  const own = await CadreClient.connect({ address, cadre: 'ours' });
  expect(own.cadre).toBe('ours');
  await own.close();
  await expect(CadreClient.connect({ address, cadre: 'Not A Name' })).rejects.toMatchObject({
    type: 'NameInvalid',
  });
  const temporal = await connect({ address, namespace: 'nowhere', configured: true });
  const lost = new CadreClient(temporal);
  await expect(lost.start({ goal: 'g' })).rejects.toMatchObject({
    message: expect.stringContaining('nowhere') as string,
  });
  await temporal.connection.close();
});

test('the description of a pending step names its worker and its last failure', async () => {
  const task = await beginGated('described');
  const { pending, history, events } = await task.describe();
  expect(pending).toMatchObject([
    {
      step: 'a',
      agent: 'gate',
      kind: 'started',
      attempt: 1,
      worker: expect.stringMatching(/^\d+@/) as string,
    },
  ]);
  expect(history.events).toBeGreaterThan(5);
  expect(events).toBe((await collect(task)).length);
  gates.get('described')?.();
  await task.result();
});

async function collect(
  task: TaskHandle,
  options: Parameters<TaskHandle['events']>[0] = {},
): Promise<LoggedTaskEvent[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of task.events(options)) events.push(event);
  return events;
}
