// Functions that run again: after a deployment, in a fork, and in the retry of a row.
import { z } from 'zod';
import type { RunContext } from '../../../src/activities/run/run-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { BatchHandle } from '../../../src/features/batch/client/batch-handle';
import { hashChanges } from '../../../src/core/delegation/acceptance';
import type { CadreError, FailureInfo } from '../../../src/core/errors/failures';
import { until } from '../../support/cli';
import { longTest } from '../../support/long-test';
import { book, broken, echo, lead, mail, stepIs, useStage, world } from './stage';
import { rowTaskId } from '../../../src/core/task/rows';

type Run = (context: RunContext) => Promise<unknown>;
type Caller = (context: Pick<RunContext, 'call'>) => Promise<unknown>;

let runInner: Run;
const inner = defineTask({
  name: 'inner',
  description: 'Runs a part of the test',
  input: z.null(),
  run: (_input, context) => runInner(context),
});
/** The task of each call of `onQuestion`, by its idempotency key. */
const asked = new Map<string, string>();
const { start, end, client, batchId } = useStage({
  cache: '0',
  tasks: [inner],
  hooks: { onQuestion: ({ idempotencyKey, task }) => void asked.set(idempotencyKey, task) },
});

const signing =
  (item: string) =>
  async ({ call, receive }: RunContext) => [await call(book, item), await receive('signed')];
const trip = async ({ call }: RunContext) => [
  await call(mail, 'hello'),
  await call(book, 'room'),
  await call(broken, 'car'),
];

async function ended(batch: BatchHandle) {
  for await (const _row of batch.results());
  return batch.status();
}

test('changed code waits for a person, and continues by itself after a rollback', async () => {
  const task = await start(signing('room'));
  await stepIs(task, 'receive', 'suspended');
  world.run = signing('suite');
  await task.send('signed', 'Ada');
  const { phase } = await stepIs(task, 'run', 'parked');
  const message =
    'The task "job" does not repeat its call "book" (book): `input` was "room" and is now "suite"';
  expect(phase).toMatchObject({ kind: 'needsAttention', failure: { type: 'CodeChanged', message } });
  await expect(task.resolve('run', 'skip')).rejects.toMatchObject({ type: 'InputInvalid' });
  world.run = signing('room');
  expect(await end(task)).toEqual(['room done', 'Ada']);
  expect(world.log).toEqual(['room']);
});

describe('the decision `accept`', () => {
  const accept = (task: TaskHandle<unknown>, step = 'run') =>
    // The step is not parked while it checks its code again.
    until(() =>
      task.resolve(step, 'accept', 'reworded').then(
        () => true,
        (error: CadreError) => (error.type === 'NotParked' ? false : Promise.reject(error)),
      ),
    );
  async function readChanges(task: TaskHandle<unknown>): Promise<unknown[]> {
    let calls: Awaited<ReturnType<typeof task.changedCalls>> = [];
    await until(async () => (calls = await task.changedCalls()).length > 0);
    return calls.map(({ before, now }) => [before.input, now.input]);
  }
  /** Starts `before`, deploys `after` while the task waits, and wakes it. */
  async function deploy(before: Run, after: Run): Promise<TaskHandle<unknown>> {
    const task = await start(before);
    await stepIs(task, 'receive', 'suspended');
    world.run = after;
    await task.send('signed', 'Ada');
    return task;
  }

  test.each<[string, string, (caller: Caller) => void]>([
    ['`run`', 'run', (caller) => (world.run = caller)],
    [
      'a called task',
      'inner',
      (caller) => {
        runInner = caller;
        world.run = ({ call }) => call(inner, null);
      },
    ],
    [
      'an agent',
      'lead',
      (caller) => {
        world.lead = (_input, context) => caller(context);
        world.run = ({ call }) => call(lead, 'trip');
      },
    ],
  ])('continues %s with the recorded result, and an undo gets the old input', async (_title, step, use) => {
    const booking =
      (item: string): Caller =>
      async ({ call }) =>
        call(broken, await call(mail, await call(book, item), { approval: true, id: 'notice' }));
    use(booking('room'));
    const task = await start(world.run);
    const notice = step === 'run' ? 'notice' : `${step}.notice`;
    await stepIs(task, notice, 'awaitingApproval');
    use(booking('a room'));
    await task.answer(notice, 'yes', { hash: (await task.question(notice)).hash });
    expect(await readChanges(task)).toEqual([['room', 'a room']]);
    await accept(task, step);
    expect(await end(task)).toMatchObject({ message: expect.stringContaining('sold out') });
    expect(world.log.slice(0, 4)).toEqual(['room', 'room done', 'undo room done done', 'undo room']);
  });

  longTest('covers all shown calls, lasts through a rollback, and covers no later change', async () => {
    const text = (word: string): string => `${'x'.repeat(500)} ${word}`;
    const release =
      (word: string): Run =>
      async ({ call, receive }) => {
        const first = await Promise.all([
          call(book, `${word} 1`),
          call(book, 'same'),
          call(book, `${word} 2`),
        ]);
        await call(echo, text(word));
        for (const name of ['signed', 'paid', 'shipped']) await receive(name);
        return first;
      };
    const task = await deploy(release('old'), release('new'));
    expect(await readChanges(task)).toEqual([
      ['old 1', 'new 1'],
      ['old 2', 'new 2'],
      [text('old'), text('new')],
    ]);
    await accept(task);
    await stepIs(task, 'receive-2', 'suspended');
    world.run = release('old');
    await task.send('paid');
    await stepIs(task, 'receive-3', 'suspended');
    world.run = release('third');
    await task.send('shipped');
    expect(await readChanges(task)).toContainEqual(['old 1', 'third 1']);
    await accept(task);
    expect(await end(task)).toEqual(['old 1 done', 'same done', 'old 2 done']);
    expect(world.log.toSorted()).toEqual(['old 1', 'old 2', 'same']);
    await until(() => [...asked.values()].filter((id) => id === task.id).length === 2);
  });

  test.each<[string, Caller]>([
    ['another agent', ({ call }) => call(mail, 'room')],
    ['no call', () => Promise.resolve()],
    ['two calls for one', ({ call }) => Promise.all([call(book, 'suite'), call(book, 'car')])],
    [
      'a new call before the old one',
      async ({ call }) => [await call(book, 'car'), await call(book, 'room')],
    ],
  ])('is refused if the code makes %s', async (_title, caller) => {
    const task = await deploy(signing('room'), async (context) => [
      await caller(context),
      await context.receive('signed'),
    ]);
    await stepIs(task, 'run', 'parked');
    await expect(accept(task)).rejects.toThrow('only calls with another input');
    expect(world.log).toEqual(['room']);
    await task.cancel();
    await end(task);
  });

  test.each(['run', 'lead'])('repeats no call if `%s` has added one before it', async (step) => {
    const use = (caller: Caller): void => {
      world.lead = (_input, context) => caller(context);
      world.run = step === 'run' ? caller : ({ call }) => call(lead, 'trip');
    };
    const before: Caller = ({ call }) => call(book, 'room', { approval: true });
    use(before);
    const task = await start(world.run);
    const booking = step === 'run' ? 'book' : 'lead.book';
    await stepIs(task, booking, 'awaitingApproval');
    use(async ({ call }) => [await call(book, 'car'), await call(book, 'room')]);
    await task.answer(booking, 'yes', { hash: (await task.question(booking)).hash });
    await accept(task, step);
    await until(async () => {
      const { phase } = (await task.describe()).state;
      return phase.kind === 'completed' || JSON.stringify(phase).includes('would repeat the accepted call');
    });
    expect(world.log).toEqual(['room']);
    // After a rollback, the same call may follow as new work.
    use(async (context) => [await before(context), await context.call(book, 'room')]);
    await task.resolve(step, 'retry').catch(() => undefined);
    expect(await end(task)).toEqual(['room done', 'room done']);
    expect(world.log).toEqual(['room', 'room']);
  });

  test('waits for the answer to an open approval of the old input', async () => {
    const release =
      (item: string): Run =>
      ({ call, receive }) =>
        Promise.all([call(book, item, { approval: true }), receive('signed')]);
    const task = await deploy(release('room'), release('suite'));
    await stepIs(task, 'run', 'parked');
    await stepIs(task, 'book', 'awaitingApproval');
    await expect(accept(task)).rejects.toThrow('the approval of "book" is open');
    await task.answer('book', 'yes', { hash: (await task.question('book')).hash });
    await accept(task);
    expect(await end(task)).toEqual(['room done', 'Ada']);
  });

  test('by selection leaves a task alone whose code has changed again since the preview', async () => {
    const task = await deploy(signing('room'), signing('suite'));
    const selection = { task: 'job' };
    let preview = await client().previewAccept(selection);
    await until(async () => (preview = await client().previewAccept(selection)).items.length > 0);
    expect(preview.items).toMatchObject([{ id: task.id, changedCalls: [{ now: { input: 'suite' } }] }]);
    const shown = (await stepIs(task, 'run', 'parked')).steps['run'] as { failure: FailureInfo };
    world.run = signing('castle');
    await task.resolve('run', 'retry').catch(() => undefined);
    await until(async () => JSON.stringify(await task.changedCalls()).includes('castle'));
    const report = await client().accept(selection, { token: preview.token });
    expect(report.items).toMatchObject([{ status: 'changed' }]);
    await expect(task.acceptChanges('run', hashChanges(shown.failure), '')).rejects.toMatchObject({
      type: 'NotParked',
    });
    await task.cancel();
    await end(task);
  });

  longTest('holds in the retry of a row, which repeats no accepted call', async () => {
    const release =
      (greeting: string): Run =>
      async ({ call, receive }) => [
        await call(mail, greeting),
        await receive('signed'),
        await call(broken, 'car'),
      ];
    world.run = release('hello');
    const options = { task: 'job', rows: [{}], id: batchId() };
    const batch = await client().batch(options);
    const row = client().task(rowTaskId(batch.id, 1));
    await stepIs(row, 'receive', 'suspended');
    world.run = release('good day');
    await until(() =>
      row.send('signed').then(
        () => true,
        () => false,
      ),
    );
    await accept(row);
    expect(await ended(batch)).toMatchObject({ failed: 1 });
    world.isBroken = false;
    expect(await ended(await client().batch({ ...options, retryFailed: true }))).toMatchObject({ failed: 0 });
    expect(world.log).toEqual(['hello', 'undo car']);
  });
});

describe('`stream` in `run`', () => {
  async function readParts(task: TaskHandle<unknown>, from?: string) {
    const parts = [];
    for await (const part of task.parts({ from })) if (part.type === 'text') parts.push(part);
    return parts;
  }

  test('gives each value once and in order, although each pass replays, and uses no step', async () => {
    const long = 'x'.repeat(2000);
    runInner = ({ stream }) => Promise.resolve(stream('inside'));
    const task = await start(async ({ call, stream }) => {
      for (const round of [1, 2]) {
        stream('again');
        stream({ type: 'data-progress', id: 'bar', data: round });
        await call(echo, round);
      }
      await call(inner, null);
      stream(long);
      throw new Error('The end');
    });
    const parts = await readParts(task);
    expect(parts.map(({ step, text, data }) => [step, data ?? text])).toEqual([
      ['run', 'again'],
      ['run', { type: 'data-progress', id: 'bar', data: 1 }],
      ['run', 'again'],
      ['run', { type: 'data-progress', id: 'bar', data: 2 }],
      ['inner', 'inside'],
      ['run', long],
    ]);
    expect(parts[3]?.block).toBe(parts[1]?.block);
    expect(await readParts(task, parts[2]?.cursor)).toEqual(
      parts.slice(3).map((part) => ({ ...part, cursor: expect.any(String) })),
    );
    await end(task);
    expect(Object.keys((await task.describe()).state.steps)).toEqual(['run', 'echo', 'echo-2', 'inner']);
  });

  longTest('repeats nothing after a wait for changed code', async () => {
    const release =
      (item: string): Run =>
      async ({ call, receive, stream }) => {
        stream('booking');
        await call(book, item);
        stream('waiting');
        stream(`signed by ${await receive<string>('signed')}`);
      };
    const task = await start(release('room'));
    await stepIs(task, 'receive', 'suspended');
    world.run = release('suite');
    await task.send('signed', 'Ada');
    await stepIs(task, 'run', 'parked');
    world.run = release('room');
    await task.resolve('run', 'retry').catch(() => undefined);
    expect((await readParts(task)).map(({ text }) => text)).toEqual(['booking', 'waiting', 'signed by Ada']);
  });
});

describe('a deployment that adds calls before a wait', () => {
  type Wait = (context: RunContext) => Promise<unknown>;
  const order = (wait: Wait, added?: Wait) => async (context: RunContext) => {
    await context.call(mail, 'packed');
    await added?.(context);
    return [await wait(context), await context.call(mail, 'shipped')];
  };
  const audit: Wait = async ({ call }) => [await call(mail, 'audit'), await call(mail, 'audit again')];
  const go: Wait = ({ receive }) => receive('go');

  test('runs them, and then gives the wait its message', async () => {
    const task = await start(order(go));
    await stepIs(task, 'receive', 'suspended');
    world.run = order(go, audit);
    await task.send('go', 'Ada');
    expect(await end(task)).toEqual(['Ada', 'shipped done']);
    expect(world.log).toEqual(['packed', 'audit', 'audit again', 'shipped']);
  });

  longTest('keeps the end of a timer while they wait, and a late message stays late', async () => {
    const wait: Wait = ({ receive }) => receive('go', { within: 3000 }).catch(() => 'timed out');
    const task = await start(order(wait));
    await stepIs(task, 'receive', 'suspended');
    world.run = order(wait, ({ receive }) => receive('audited'));
    const { calls } = await stepIs(task, 'receive-2', 'suspended');
    expect(calls?.callers['run']?.postponed).toEqual(['receive']);
    await task.send('go', 'late');
    await task.send('audited');
    expect(await end(task)).toEqual(['timed out', 'shipped done']);
  });

  longTest.each<[string, Wait, Wait]>([
    [
      'the wait is over',
      async (context) => [await context.sleep(1), await go(context)],
      async (context) => [await audit(context), await context.sleep(1), await go(context)],
    ],
    [
      'a question is open too',
      (context) => Promise.all([context.ask('Sure?'), go(context)]),
      async (context) => [await audit(context), await context.ask('Sure?'), await go(context)],
    ],
    ['the function now returns before the wait', go, ({ call }) => Promise.resolve(void call(mail, 'audit'))],
  ])('parks the task if %s', async (_title, before, after) => {
    const task = await start(before);
    await stepIs(task, 'receive', 'suspended');
    world.run = after;
    await task.send('go');
    expect((await stepIs(task, 'run', 'parked')).steps['run']).toMatchObject({
      failure: { type: 'CodeChanged' },
    });
    expect(world.log).toEqual([]);
    await task.cancel();
    await end(task);
  });
});

longTest('a call that completes after `run` has returned is undone with its delegates', async () => {
  world.lead = async (_input, { call, task, signal }) => {
    await call(book, 'room');
    await client().task(task).send('late', null, { id: 'late' });
    await stepIs(client().task(task), 'run', 'completed');
    // The agent completes in spite of its cancellation.
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return 'booked';
  };
  const task = await start(({ call, receive }) => Promise.race([call(lead, 'trip'), receive('late')]));
  expect(await end(task)).toBeNull();
  expect((await task.describe()).state.steps['lead']).toMatchObject({ kind: 'completed' });
  expect(world.log).toEqual(['room', 'undo room', 'undo trip']);
});

longTest('the code of an error reaches `run` through the history', async () => {
  world.lead = () => Promise.reject(Object.assign(new Error('Declined'), { code: 'no_funds' }));
  const options = { policy: { retry: { maximumAttempts: 1 } } };
  const task = await start(({ call }) =>
    call(lead, 'pay', options).catch((error: CadreError) => error.details),
  );
  expect(await end(task)).toMatchObject({ failed: { failure: { code: 'no_funds' } } });
});

test('an agent that changes its call repeats no effect, and a person can fail it', async () => {
  let clock = 0;
  world.lead = (_input, { call }) => call(book, `room ${(clock += 1)}`);
  const task = await start(({ call }) => call(lead, 'trip'));
  await stepIs(task, 'lead', 'parked');
  await task.resolve('lead', 'fail');
  expect(await end(task)).toMatchObject({ type: 'StepFailed' });
  expect(world.log).toEqual(['room 1', 'undo room 1', 'undo trip']);
});

longTest('a fork reuses the calls before the first undone one, and refuses overrides', async () => {
  const task = await start(trip);
  await end(task);
  Object.assign(world, { log: [], isBroken: false });
  await expect(client().fork(task.id, { overrides: { 'steps.broken.input': 'bike' } })).rejects.toMatchObject(
    { type: 'ForkRefused' },
  );
  expect(await end(client().task((await client().fork(task.id)).id))).toEqual([
    'hello done',
    'room done',
    'fixed',
  ]);
  expect(world.log).toEqual(['room']);
});

test('the retry of a row runs only its undone calls again', async () => {
  world.run = trip;
  const options = { task: 'job', rows: [{}], id: batchId() };
  expect(await ended(await client().batch(options))).toMatchObject({ failed: 1 });
  expect(world.log).toEqual(['hello', 'room', 'undo car', 'undo room']);
  Object.assign(world, { log: [], isBroken: false });
  expect(await ended(await client().batch({ ...options, retryFailed: true }))).toMatchObject({
    failed: 0,
  });
  expect(world.log).toEqual(['room']);
});

test('the retry of a row starts no call whose signal has aborted', async () => {
  world.run = async ({ call }) => [
    await call(mail, 'hello', { signal: AbortSignal.abort() }).catch(() => null),
    await call(broken, 'car'),
  ];
  const options = { task: 'job', rows: [{}], id: batchId() };
  expect(await ended(await client().batch(options))).toMatchObject({ failed: 1 });
  world.isBroken = false;
  expect(await ended(await client().batch({ ...options, retryFailed: true }))).toMatchObject({ failed: 0 });
  expect(world.log).toEqual(['undo car']);
});

longTest('a row that waits for a message holds no slot', async () => {
  world.run = signing('room');
  const batch = await client().batch({ task: 'job', rows: [{}, {}], id: batchId(), atOnce: 1 });
  const rows = [1, 2].map((row) => client().task(rowTaskId(batch.id, row)));
  for (const row of rows) await stepIs(row, 'receive', 'suspended');
  for (const row of rows)
    await until(() =>
      row.send('signed').then(
        () => true,
        () => false,
      ),
    );
  expect(await ended(batch)).toMatchObject({ failed: 0 });
  expect(world.log).toEqual(['room', 'room']);
});
