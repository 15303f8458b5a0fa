// Undoes the steps of failed tasks. Runs on the time-skipping server, so that waits between attempts take no
// time.
import { ApplicationFailure } from '@temporalio/common';
import type { CompensationPolicy } from '../../../src/activities/definition/agent-policy';
import type { Undo } from '../../../src/activities/define-agent';
import { TaskFailedError } from '../../../src/client/task/task-failed-error';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { Plan, Step } from '../../../src/core/task/plan';
import { TestCadre } from '../../../src/testing';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';

/** Effects of the agents, in order: `do a`, `undo a completed`. */
const world: string[] = [];
const keys: string[] = [];
/** Number of failing attempts of each step's compensation. */
const stubborn = new Map<string, number>();
let cadre: TestCadre;

function undoing(
  name: string,
  act: (id: string) => unknown = () => undefined,
  compensation: CompensationPolicy = {},
) {
  return agent(
    name,
    (_input, { step: id, idempotencyKey }) => {
      world.push(`do ${id}`);
      keys.push(idempotencyKey);
      return act(id) ?? `did ${id}`;
    },
    {
      policy: { retry: { maximumAttempts: 2 } },
      compensation,
      compensate({ outcome, output }: Undo<unknown, unknown>, { step: id, idempotencyKey }) {
        const left = stubborn.get(id) ?? 0;
        stubborn.set(id, left - 1);
        if (left > 0) throw new Error('not now');
        keys.push(idempotencyKey);
        world.push(`undo ${id} ${outcome}${output === undefined ? '' : `: ${output as string}`}`);
      },
    },
  );
}

beforeAll(async () => {
  cadre = await TestCadre.create({
    agents: [
      undoing('worker'),
      undoing('late', () => {
        throw new Error('the answer was lost');
      }),
      undoing('brief', undefined, { retry: { maximumAttempts: 1 } }),
      agent('broken', () => {
        throw ApplicationFailure.nonRetryable('no such city', 'CityUnknown');
      }),
      agent('echo', (input) => input),
    ],
  });
});

afterAll(() => cadre.close());

beforeEach(() => {
  world.splice(0);
  keys.splice(0);
  stubborn.clear();
});

async function fail(steps: readonly Step[]) {
  const plan: Plan = { steps };
  const task = await cadre.client.start({ goal: 'a goal', plan });
  const error: unknown = await task.result().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(TaskFailedError);
  return { task, error: error as TaskFailedError };
}

test('completed steps are undone in reverse order of their starts, with separate keys', async () => {
  const { task, error } = await fail([
    step('a', 'worker'),
    step('b', 'worker', { needs: ['a'] }),
    step('c', 'echo', { needs: ['b'], input: 1 }),
    step('d', 'broken', { needs: ['c'] }),
    step('e', 'worker', { needs: ['d'] }),
  ]);
  expect(world).toEqual(['do a', 'do b', 'undo b completed: did b', 'undo a completed: did a']);
  expect(keys.map((key) => key.split('/').slice(2).join('/'))).toEqual([
    'a/act',
    'b/act',
    'b/undo',
    'a/undo',
  ]);
  expect(error).toMatchObject({ type: 'StepFailed', message: 'Step "d" (broken) failed: no such city' });
  expect(error.details).toMatchObject({
    failed: { step: 'd' },
    compensations: [
      { step: 'b', agent: 'worker', outcome: 'completed', kind: 'undone' },
      { step: 'a', agent: 'worker', outcome: 'completed', kind: 'undone' },
    ],
  });
  const { state } = await task.describe();
  expect(state.phase).toMatchObject({ kind: 'compensated', failure: { type: 'StepFailed' } });
});

test('a failed step may have happened, and is undone with an unknown outcome', async () => {
  await fail([step('a', 'worker'), step('b', 'late', { needs: ['a'] })]);
  expect(world).toEqual(['do a', 'do b', 'do b', 'undo b unknown', 'undo a completed: did a']);
});

test('a step whose agent certainly never started is not undone', async () => {
  const { task } = await fail([step('a', 'broken')]);
  const { state } = await task.describe();
  expect(state.phase.kind).toBe('failed');
  expect(state.compensations).toBeUndefined();
});

test('a compensation is retried by its own policy', async () => {
  stubborn.set('a', 9);
  await fail([step('a', 'worker'), step('b', 'broken', { needs: ['a'] })]);
  expect(world).toEqual(['do a', 'undo a completed: did a']);
});

/**
 * Returns a task that waits for a person, because the compensation of `b` has no attempts left. `a` has not
 * been undone yet.
 */
async function parked(): Promise<TaskHandle> {
  stubborn.set('b', 1);
  const plan = {
    steps: [step('a', 'brief'), step('b', 'brief', { needs: ['a'] }), step('c', 'broken', { needs: ['b'] })],
  };
  const task = await cadre.client.start({ goal: 'a goal', plan });
  await until(async () => (await task.describe()).state.phase.kind === 'needsAttention');
  return task;
}

test('a compensation without attempts left waits for a person, who can retry it', async () => {
  const task = await parked();
  expect((await task.describe()).state.phase).toMatchObject({ step: 'b', failure: { message: 'not now' } });
  expect(world).toEqual(['do a', 'do b']);
  await expect(task.resolve('a', 'retry')).rejects.toMatchObject({ type: 'NotParked' });
  await expect(task.resolve('b', 'maybe' as 'skip')).rejects.toMatchObject({ type: 'InputInvalid' });
  await task.resolve('b', 'retry', 'the service is back');
  await expect(task.result()).rejects.toMatchObject({ type: 'StepFailed' });
  expect(world.slice(2)).toEqual(['undo b completed: did b', 'undo a completed: did a']);
  const types: string[] = [];
  for await (const { type } of task.events()) if (/ompensat(?!ionStarted)/.test(type)) types.push(type);
  expect(types).toEqual([
    'compensationScheduled',
    'compensationFailed',
    'compensationResolved',
    'compensationScheduled',
    'compensated',
    'compensationScheduled',
    'compensated',
  ]);
});

test('a person can also skip it with a reason, and the others are undone', async () => {
  const task = await parked();
  await task.resolve('b', 'skip', 'undone by hand');
  const error: unknown = await task.result().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    type: 'StepFailed',
    details: {
      compensations: [
        { step: 'b', kind: 'skipped', note: 'undone by hand', failure: { message: 'not now' } },
        { step: 'a', kind: 'undone' },
      ],
    },
  });
  const { state } = await task.describe();
  const told = await cadre.environment.client.workflow.getHandle(task.id).query<{ state: unknown }>('state');
  expect(told.state).toEqual(state);
});
