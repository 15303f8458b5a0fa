// Rows that are undone, retried, or continue as tasks, on a real server.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { type PlannedStep, step } from '../../../src/activities/tasks/step';
import type { BatchHandle, BatchOptions, RowResult } from '../../../src/features/batch/client';
import { CadreError } from '../../../src/core/errors/failures';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { ONE_CALL } from '../../support/usage';

/** The world outside one batch. */
class World {
  readonly id = `b-${randomUUID()}`;
  readonly effects: string[] = [];
  isBroken = false;
  running = 0;
  most = 0;

  constructor(
    private readonly task: string,
    private readonly length = 1,
  ) {
    worlds.set(this.id, this);
  }

  start(options: Partial<BatchOptions> = {}): Promise<BatchHandle> {
    const rows = Array.from({ length: this.length }, () => this.id);
    return cadre.client.batch({ id: this.id, task: this.task, rows, ...options });
  }

  row(row: number) {
    return cadre.client.task(`${this.id}.row-${row}`);
  }

  async asked(row: number, name: string): Promise<string> {
    let hash = '';
    await until(
      async () =>
        (hash = (
          await this.row(row)
            .question(name)
            .catch(() => ({ hash }))
        ).hash) !== '',
    );
    return hash;
  }

  async approve(row: number, name: string): Promise<void> {
    await this.row(row).answer(name, 'yes', { hash: await this.asked(row, name) });
  }
}

const worlds = new Map<unknown, World>();
const worldOf = (id: unknown) => worlds.get(id) as World;
const note = (id: unknown, effect: string) => (worldOf(id).effects.push(effect), id);

const look = agent('look', (id) => note(id, 'look'));
const book = agent('book', (id, { once }) => once('book', () => note(id, 'book')), {
  compensate: ({ input }) => void note(input, 'release'),
});
const pay = agent('pay', (id) => {
  if (worldOf(id).isBroken) throw ApplicationFailure.nonRetryable('declined', 'Declined');
  return note(id, 'pay');
});
async function occupy(id: unknown) {
  const world = worldOf(id);
  world.most = Math.max(world.most, (world.running += 1));
  await delay(300);
  world.running -= 1;
}
const slow = agent('slow', occupy);
const pooled = agent('pooled', occupy, { pool: 'far' });
const model = agent('model', (id, { calls }) => {
  if (worldOf(id).isBroken)
    throw new CadreError('ModelRefused', `p/m answered 401: ${String(note(id, 'refused'))}`);
  const reserves = { tokens: 12, microUsd: 3, calls: 1 };
  return calls.run({
    kind: 'model',
    name: 'p/m',
    request: 1,
    reserves,
    run: async () => note(id, 'call'),
    usageOf: () => ONE_CALL,
  });
});
const voter = agent('voter', () => 'yes');
const seats = agent('seats', () => ['A', 'B'], {
  compensate: ({ input, output }) => void note(input, `release ${String(output)}`),
});
const popper = agent('popper', (list) => {
  throw ApplicationFailure.nonRetryable((list as string[]).pop(), 'Declined');
});
const plans: Record<string, (id: unknown) => PlannedStep> = {
  trip: (id) => step(pay, step(book, step(look, id).output).output),
  approved: (id) => step(pay, step(book, step(look, id).output).output, { approval: true }),
  slow: (id) => step(slow, id, { approval: true }),
  pooled: (id) => step(pooled, id),
  paid: (id) => step(model, step(book, id).output, { approval: true }),
  model: (id) => step(model, id),
  pivot: (id) => step(look, step(pay, step(book, id).output, { kind: 'pivot', approval: true }).output),
  late: (id) => step(look, step(pay, id, { kind: 'pivot' }).output, { approval: true }),
  vote: (id) => step([voter, voter, voter], step(book, id).output),
  mutates: (id) => step(popper, step(seats, id).output),
};
const tasks = Object.entries(plans).map(([name, plan]) =>
  defineTask({ name, description: name, input: z.unknown(), plan }),
);

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([look, book, pay, slow, pooled, model, voter, seats, popper], { tasks });
});
afterAll(() => cadre.close());

/** Returns `completed` or the type of the failure for each row, and last the reason why the batch stopped. */
async function outcomes(batch: AsyncIterable<RowResult>): Promise<string[]> {
  const all: string[] = [];
  try {
    for await (const result of batch) all.push(result.kind === 'failed' ? result.failure.type : result.kind);
  } catch (error) {
    all.push(`stopped: ${(error as Error).name}`);
  }
  return all;
}

test.concurrent.each(['trip', 'approved'])(
  'a retry books again what was undone, and nothing else: %s',
  async (name) => {
    const world = new World(name);
    const run = async (retryFailed: boolean) => {
      const batch = await world.start({ retryFailed });
      if (name === 'approved') await world.approve(1, 'pay');
      return [await outcomes(batch), await batch.status()];
    };
    world.isBroken = true;
    expect(await run(false)).toMatchObject([['Declined'], { failed: 1, tasks: 0 }]);
    world.isBroken = false;
    expect(await run(true)).toMatchObject([['completed'], { failed: 0, completed: 1 }]);
    expect(world.effects).toEqual(['look', 'book', 'release', 'book', 'pay']);
  },
);

test.concurrent('rows hold no slot while they wait for a person, and need one afterwards', async () => {
  const world = new World('slow', 3);
  const batch = await world.start({ atOnce: 1 });
  await world.asked(3, 'slow');
  await Promise.all([1, 2, 3].map((row) => world.approve(row, 'slow')));
  expect(await outcomes(batch)).toEqual(['completed', 'completed', 'completed']);
  expect(world.most).toBe(1);
});

test.concurrent('rows in a pool keep their slots', async () => {
  const world = new World('pooled', 3);
  expect(await outcomes(await world.start({ atOnce: 1 }))).toEqual(['completed', 'completed', 'completed']);
  expect(world.most).toBe(1);
});

test.concurrent('a cancelled batch withdraws its questions, undoes on request, and continues', async () => {
  const world = new World('approved');
  const batch = await world.start();
  await world.asked(1, 'pay');
  await batch.cancel();
  expect(await outcomes(batch)).toEqual(['stopped: Cancelled']);
  await expect(world.row(1).question('pay')).rejects.toMatchObject({ type: 'NotAsked' });
  expect(await batch.halfDone()).toMatchObject([{ row: 1, completed: ['look', 'book'], undoable: ['book'] }]);
  expect(world.effects).toEqual(['look', 'book']);
  await batch.cancel({ undo: true });
  expect(world.effects).toEqual(['look', 'book', 'release']);
  expect(await batch.status()).toMatchObject({ status: 'cancelled', failed: 0, tasks: 0 });
  const continued = await world.start();
  await world.approve(1, 'pay');
  expect(await outcomes(continued)).toEqual(['completed']);
  expect(world.effects).toEqual(['look', 'book', 'release', 'book', 'pay']);
});

test.concurrent('the budget stops a row in its task without undoing it, and each call counts once', async () => {
  const world = new World('paid', 2);
  const batch = await world.start({ budget: { calls: 1 } });
  await world.approve(1, 'model');
  await until(async () => (await outcomes(batch.finished())).length === 1);
  await world.approve(2, 'model');
  expect(await outcomes(batch)).toEqual(['completed', 'stopped: BudgetReached']);
  const continued = await world.start({ budget: { calls: 2 } });
  await world.approve(2, 'model');
  expect(await outcomes(continued)).toEqual(['completed', 'completed']);
  expect(world.effects.toSorted()).toEqual(['book', 'book', 'call', 'call']);
  const costs = async () =>
    (await cadre.client.cost({ by: 'task' })).costs.filter(({ key }) => key.startsWith(world.id));
  await until(async () => ((await costs())[0]?.calls ?? 0) > 1);
  expect(await costs()).toMatchObject([{ key: world.id, calls: 2 }]);
});

test.concurrent('wallTime stops a batch whose rows all wait for people', async () => {
  const batch = await new World('approved').start({ budget: { wallTime: '4s' } });
  expect(await outcomes(batch)).toEqual(['stopped: BudgetReached']);
  expect(await batch.status()).toMatchObject({ tasks: 0, failed: 0 });
});

test.concurrent('a row whose task is terminated is undone and fails', async () => {
  const world = new World('approved');
  await world.start();
  await world.asked(1, 'pay');
  await cadre.client.temporal.workflow.getHandle(world.row(1).id).terminate();
  expect(await outcomes(await world.start())).toEqual(['TerminatedBefore']);
  expect(world.effects).toEqual(['look', 'book', 'release']);
});

test.concurrent('a rejected key stops the batch, and its rows run when the batch continues', async () => {
  const world = new World('model', 20);
  world.isBroken = true;
  expect(await outcomes(await world.start({ atOnce: 1 }))).toEqual(['stopped: ModelRefused']);
  expect(world.effects).toHaveLength(5);
  world.isBroken = false;
  expect(await outcomes(await world.start())).toEqual(Array(20).fill('completed'));
});

test.concurrent('the id of a stopped batch is refused for other rows', async () => {
  const world = new World('unknown');
  const batch = await world.start();
  expect(await outcomes(batch)).toEqual(['stopped: InputInvalid']);
  await expect(world.start({ rows: [1] })).rejects.toMatchObject({ type: 'TaskExists' });
  expect((await cadre.client.openBatch(world.id))?.root).toBe(batch.root);
});

test.concurrent.each([
  ['pivot', ['book', 'pay', 'look']],
  ['vote', ['book']],
])('a row that reaches the budget at a %s continues with a larger one', async (name, effects) => {
  const world = new World(name);
  const batch = await world.start({ budget: { steps: 2 } });
  if (name === 'pivot') await world.approve(1, 'pay');
  expect(await outcomes(batch)).toEqual(['stopped: BudgetReached']);
  expect(await outcomes(await world.start({ budget: { steps: 9 } }))).toEqual(['completed']);
  expect(world.effects).toEqual(effects);
});

test.concurrent('an agent that changes its input does not change what is undone', async () => {
  const world = new World('mutates');
  expect(await outcomes(await world.start())).toEqual(['Declined']);
  expect(world.effects).toEqual(['release A,B']);
});

test.concurrent('failed rows start again while another row waits for a person', async () => {
  const world = new World('approved', 2);
  world.isBroken = true;
  const batch = await world.start();
  await world.approve(1, 'pay');
  await until(async () => (await batch.failed()).length === 1);
  world.isBroken = false;
  const retried = await world.start({ retryFailed: true });
  await Promise.all([world.approve(1, 'pay'), world.approve(2, 'pay')]);
  expect(await outcomes(retried)).toEqual(['completed', 'completed']);
  expect(world.effects.toSorted().join(' ')).toBe('book book book look look pay pay release');
});

test.concurrent('a row past its pivot ends after a cancellation, and its result can be read', async () => {
  const world = new World('late');
  const batch = await world.start();
  await world.asked(1, 'look');
  await batch.cancel();
  expect(await outcomes(batch)).toEqual(['stopped: Cancelled']);
  await world.approve(1, 'look');
  await world.row(1).result();
  expect(await outcomes(batch.finished())).toEqual(['completed']);
  expect(await outcomes(await world.start())).toEqual(['completed']);
  expect(world.effects).toEqual(['pay', 'look']);
});
