// Sagas on a real server: compensations after a cancel, and the worker that starts a saga.
import { Client } from '@temporalio/client';
import type { Undo } from '../../../src/activities/define-agent';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const world: string[] = [];
let gate: (() => void) | undefined;
let cadre: ServerCadre;

beforeAll(async () => {
  cadre = await startServerCadre(
    [
      agent('worker', (_input, { step: id }) => world.push(`do ${id}`), {
        async compensate({ outcome }: Undo<unknown, unknown>, { step: id, signal }) {
          world.push(`undoing ${id}`);
          if (id === 'gated') await new Promise<void>((resolve) => (gate = resolve));
          world.push(`undo ${id} ${outcome}${signal.aborted ? ' aborted' : ''}`);
        },
      }),
      agent(
        'slow',
        (_input, { signal, step: id }) => {
          world.push(`do ${id}`);
          return new Promise((_resolve, reject) =>
            signal.addEventListener('abort', () => reject(signal.reason as Error)),
          );
        },
        {
          compensate: ({ outcome }: Undo<unknown, unknown>, { step: id }) =>
            void world.push(`undo ${id} ${outcome}`),
        },
      ),
      agent('echo', (input) => input),
      agent('away', () => undefined, {
        pool: 'nowhere',
        policy: { scheduleToStart: 100 },
        compensate: (_undo, { step: id }) => void world.push(`undo ${id}`),
      }),
    ],
    { serve: ['main'] },
  );
});

afterAll(() => cadre.close());
beforeEach(() => void world.splice(0));

test('a cancelled task is undone, and the interrupted step has an unknown outcome', async () => {
  const plan = {
    steps: [step('a', 'worker'), step('b', 'slow', { needs: ['a'] }), step('c', 'worker', { needs: ['b'] })],
  };
  const task = await cadre.client.start({ goal: 'a goal', plan });
  await until(() => world.includes('do b'));
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(world).toEqual(['do a', 'do b', 'undo b unknown', 'undoing a', 'undo a completed']);
  const { state } = await task.describe();
  expect(state.phase).toEqual({ kind: 'cancelled' });
  expect(state.compensations).toMatchObject([
    { step: 'b', kind: 'undone' },
    { step: 'a', kind: 'undone' },
  ]);
});

test('a second cancel does not stop compensations', async () => {
  const plan = {
    steps: [
      step('first', 'worker'),
      step('gated', 'worker', { needs: ['first'] }),
      step('c', 'slow', { needs: ['gated'] }),
    ],
  };
  const task = await cadre.client.start({ goal: 'a goal', plan });
  await until(() => world.includes('do c'));
  await task.cancel();
  await until(() => world.includes('undoing gated'));
  await task.cancel();
  expect((await task.describe()).state.phase.kind).toBe('compensating');
  gate?.();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(world.slice(3)).toEqual([
    'undo c unknown',
    'undoing gated',
    'undo gated completed',
    'undoing first',
    'undo first completed',
  ]);
});

test('a step that no worker took is not undone, but earlier ones are', async () => {
  const plan = { steps: [step('a', 'worker'), step('b', 'away', { needs: ['a'] })] };
  const task = await cadre.client.start({ goal: 'a goal', plan });
  await expect(task.result()).rejects.toMatchObject({ type: 'StepFailed' });
  expect(world).toEqual(['do a', 'undoing a', 'undo a completed']);
});

/** Returns true if the server gave the first workflow task of a saga to the process that started it. */
async function isEager(client: CadreClient): Promise<boolean> {
  const saga = await client.startSaga({ name: 'one step', steps: [{ id: 'a', agent: 'echo', input: 'x' }] });
  await expect(saga.result()).resolves.toEqual({ a: 'x' });
  const { events = [] } = await client.temporal.workflow.getHandle(saga.id).fetchHistory();
  return events?.[0]?.workflowExecutionStartedEventAttributes?.eagerExecutionAccepted === true;
}

test("a client that shares a worker's connection starts tasks on that worker at once", async () => {
  const { connection, client } = cadre;
  const temporal = new Client({ connection, namespace: client.temporal.options.namespace });
  await expect(isEager(new CadreClient(temporal, { artifacts: client.artifacts }))).resolves.toBe(true);
});

test('a client with its own connection starts tasks on any worker', async () => {
  await expect(isEager(cadre.client)).resolves.toBe(false);
});
