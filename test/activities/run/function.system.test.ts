import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import type { CadreError } from '../../../src/core/errors/failures';
import { book, broken, echo, hang, lead, mail, origin, safe, stepIs, useStage, world } from './stage';
import { until } from '../../support/cli';

describe.each([
  ['with the cache', {}] as const,
  ['without the cache, in short runs', { cache: '0', runEvents: 25 }] as const,
])('a task with `run`, %s', (_title, options) => {
  const { start, end, run, client } = useStage(options);

  test('loops, branches, votes and runs calls in parallel', async () => {
    const result = await run(async ({ call, now, random }) => {
      const recorded = [now(), random()];
      let sum = 0;
      while (sum < 3) sum += await call(echo, 1);
      const all = await Promise.all(['a', 'b'].map(async (one) => call(mail, await call(echo, one))));
      const { choice } = await call([echo, safe], { choice: 'x', reason: 'r' });
      return { sum, all, choice, same: String(await call(echo, recorded)) === String(recorded) };
    });
    expect(result).toEqual({ sum: 3, all: ['a done', 'b done'], choice: 'x', same: true });
    expect(world.log.toSorted()).toEqual(['a', 'b']);
  });

  test('large inputs and the key $output arrive unchanged', async () => {
    const values = ['x'.repeat(100_000), { $output: 'run' }];
    expect(await run(({ call }) => Promise.all(values.map((value) => call(echo, value))))).toEqual(values);
  });

  test('an uncaught failure names its step and undoes the others', async () => {
    const error = await run(async ({ call }) => [await call(book, 'room'), await call(broken, 'car')]);
    expect(error).toMatchObject({
      type: 'StepFailed',
      details: { failed: { step: 'broken', failure: { type: 'SoldOut' } } },
    });
    expect(world.log).toEqual(['room', 'undo car', 'undo room']);
  });

  test('a failure that is caught late undoes only its step', async () => {
    const result = await run(async ({ call }) => {
      const car = (async () => await call(broken, 'car'))();
      for (const item of ['room', 'seat']) await call(book, item);
      return car.catch((error: CadreError) => error.type);
    });
    expect(result).toBe('StepFailed');
    // The car runs next to both bookings, so its undo may come at any point.
    expect(world.log.toSorted()).toEqual(['room', 'seat', 'undo car']);
  });

  test('a failure that nothing awaits fails the task', async () => {
    const task = await start(({ call, receive }) => {
      void call(broken, 'car');
      return receive('go');
    });
    await until(async () => (await task.describe()).state.calls?.callers['run']?.delivered.length === 1);
    await task.send('go');
    expect(await end(task)).toMatchObject({ type: 'StepFailed' });
  });

  test('a promise from elsewhere fails the task with the cause', async () => {
    expect(await run(() => delay(1))).toMatchObject({
      message: expect.stringContaining('not from its context'),
    });
  });

  test('a pivot waits for the other calls', async () => {
    await run(({ call }) => Promise.all([call(mail, 'pay', { kind: 'pivot' }), call(broken, 'car')]));
    expect(world.log).toEqual(['undo car']);
  });

  test('messages are kept, count once, and must match the schema', async () => {
    const task = await start(async ({ receive, sleep, ask }) => {
      const { answer } = await ask('Ready?');
      await sleep(10);
      const schema = z.number().transform((euros) => euros * 100);
      const paid = [await receive('paid', { schema }), await receive('paid', { schema })];
      return [
        answer,
        ...paid,
        await receive('paid', { within: 10 }).catch((error: CadreError) => error.type),
      ];
    });
    for (const [id, data] of [
      ['a', 1],
      ['a', 2],
      ['b', 'text'],
      ['c', 3],
    ] as const)
      await task.send('paid', data, { id });
    await stepIs(task, 'ask', 'asking');
    await task.answer('ask', 'yes', { hash: (await task.question('ask')).hash });
    expect(await end(task)).toEqual(['yes', 100, 300, 'MessageTimedOut']);
  });

  test('a `receive` that lost a race does not take the message of a later one', async () => {
    const task = await start(async ({ receive, sleep, ask }) => {
      await Promise.race([receive('signed'), sleep(1)]);
      return Promise.race([receive('signed'), sleep('2 days'), ask('Give up?')]);
    });
    await stepIs(task, 'ask', 'asking');
    await task.send('signed', 'Ada');
    expect(await end(task)).toBe('Ada');
  });

  test('a cancellation ends a sleep and undoes the calls', async () => {
    const task = await start(async ({ call, sleep }) => [await call(book, 'room'), await sleep('2 days')]);
    await stepIs(task, 'sleep', 'suspended');
    await task.cancel();
    expect(await end(task)).toMatchObject({ type: 'Cancelled' });
    expect(world.log).toEqual(['room', 'undo room']);
  });

  test('a budget cannot be caught, and a larger one continues the task', async () => {
    const task = await start(
      async ({ call }) => [await call(mail, 'a'), await call(mail, 'b').catch(() => 'caught')],
      { budget: { steps: 1 } },
    );
    expect(await end(task)).toMatchObject({ type: 'BudgetReached' });
    expect(await end(await task.resume({ budget: { steps: 2 } }))).toEqual(['a done', 'b done']);
    expect(world.log).toEqual(['a', 'b']);
  });

  test('a caller that is given up is undone after its calls', async () => {
    world.lead = async (_input, { call }) => [await call(book, 'room'), await call(broken, 'car')];
    expect(await run(({ call }) => call(lead, 'trip').catch(() => call(book, 'train')))).toBe('train done');
    expect(world.log).toEqual(['room', 'undo car', 'undo room', 'undo trip', 'train']);
  });

  test('an effect next to a delegation ends before the caller is suspended', async () => {
    world.lead = (_input, { call, once }) =>
      Promise.all([call(echo, 1), once('slow', () => delay(100).then(() => world.log.push('slow')))]);
    expect(await run(({ call }) => call(lead, 'trip'))).toEqual([1, 1]);
  });

  test('the depth of delegation is limited', async () => {
    world.lead = (_input, { call }) => call(lead, 'again');
    expect(await run(({ call }) => call(lead, 'trip'))).toMatchObject({
      message: expect.stringContaining('at most 5 levels'),
    });
  });

  test('calls after an untrusted result are untrusted, also through a delegate', async () => {
    world.lead = (_input, { call }) => call(origin, 0);
    const result = await run(async ({ call }) => {
      await call(safe, 1);
      const before = await call(origin, 1);
      await call(echo, 1);
      return [before, await call(origin, 2), await call(origin, 3, { trusted: true }), await call(lead, 4)];
    });
    expect(result).toEqual([[], ['echo'], [], ['echo']]);
  });

  test("a person's retry of a pivot runs its failed delegate again", async () => {
    world.lead = (input, { call }) =>
      input === 'trip' ? call(book, 'flight').then(() => call(lead, 'car')) : call(broken, input);
    const task = await start(({ call }) => call(lead, 'trip', { kind: 'pivot' }));
    await stepIs(task, 'lead', 'parked');
    world.isBroken = false;
    // A query waits until the workflow has handled the failure.
    await client().temporal.workflow.getHandle(task.id).query('state');
    await task.resolve('lead', 'retry');
    expect(await end(task)).toBe('fixed');
    expect(world.log).toEqual(['flight']);
  });

  test('the running loser of a race is cancelled and undone', async () => {
    const result = await run(async ({ call, sleep }) => {
      const slow = call(hang, 'slow');
      for (const number of [1, 2, 3]) await call(echo, number);
      return Promise.race([slow, sleep(100).then(() => 'late')]);
    });
    expect(result).toBe('late');
    expect(world.log).toEqual(['undo slow']);
  });
});
