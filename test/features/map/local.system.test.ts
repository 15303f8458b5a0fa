// `map` in `callTask` and `crashTest`.
import { z } from 'zod';
import { defineTask, defineTeam } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { type CallTaskOptions, callTask, crashTest } from '../../../src/testing';
import { modelOfFile } from '../../models/scripted';
import { book, broken, mail, world } from '../../activities/run/stage';
import { agent } from '../../support/agents';
import { booking, each, numbered, picky, reader, eachRow, team, writing } from './team';

const model = modelOfFile();
const job = defineTask({
  name: 'job',
  description: 'Maps',
  input: z.object({}),
  run: (_, context) => world.run(context),
});
const config = defineTeam({
  agents: [book, broken, mail, ...team.agents],
  tasks: [job, ...team.tasks],
});

function run(body: (context: RunContext) => unknown, options: CallTaskOptions = {}): Promise<unknown> {
  world.run = body;
  return callTask('job', {}, { config, ...options });
}

beforeEach(() => void (world.log = []));

test.each([false, true])(
  'callTask runs the rows, and a failed one does not fail the map (full: %s)',
  async (full) => {
    eachRow.run = (item, { call }) => call(picky, item);
    const pages = await run(
      async ({ map, call }) => call(reader, { rows: (await map(each, ['a', 'bad'])).rows }),
      { full },
    );
    expect(pages).toEqual([
      [
        { row: 1, kind: 'completed', output: 'a' },
        { row: 2, kind: 'failed', failure: { type: 'Refused', message: 'not this one' } },
      ],
    ]);
  },
);

test('the rows are undone with the task', async () => {
  const failing = run(
    async ({ map, call }) => (await map(booking, ['a', 'b'], { atOnce: 1 }), call(broken, 'c')),
    { full: true },
  );
  await expect(failing).rejects.toThrow('sold out');
  expect(world.log).toEqual(['a', 'b', 'undo c', 'undo b', 'undo a']);
});

test('rows that use up a budget of steps are undone', async () => {
  const limited = run(({ map }) => map(booking, ['a', 'b'], { atOnce: 1 }), {
    full: true,
    budget: { steps: 1 },
  });
  await expect(limited).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(world.log).toEqual(['a', 'undo a']);
});

test('the rows share the budget', async () => {
  const limited = run(({ map }) => map(writing, numbered(30), { atOnce: 1 }), {
    full: true,
    budget: { calls: 2 },
  });
  await expect(limited).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(model.calls).toHaveLength(2);
});

describe('a map with a failed row', () => {
  beforeEach(() => {
    eachRow.run = async (item, { call }) => call(book, String(await call(picky, item)));
  });

  test.each<[string, (context: RunContext) => Promise<unknown>]>([
    ['nothing', async ({ map }) => (await map(each, ['a', 'bad']), 'All are booked')],
    ['only `completed`', async ({ map }) => (await map(each, ['a', 'bad'])).completed],
  ])('fails and undoes a task that reads %s of its result', async (_what, body) => {
    await expect(run(body, { full: true })).rejects.toThrow('1 of 2 rows failed in the step "map"');
    expect(world.log).toEqual(['a', 'undo a']);
  });

  test.each<[string, (context: RunContext) => Promise<unknown>]>([
    ['reads `failed`', async ({ map }) => (await map(each, ['a', 'bad'])).failed],
    ['returns its result', async ({ map }) => ({ nested: [await map(each, ['a', 'bad'])] })],
  ])('completes a task that %s', async (_what, body) => {
    await run(body, { full: true });
    expect(world.log).toEqual(['a']);
  });
});

test('rows get the answers and approvals of the test, and a missing answer is named', async () => {
  eachRow.run = async (item, { call, ask }) =>
    call(mail, `${String(item)} ${(await ask('Which?')).answer}`, { approval: true });
  const body = async ({ map }: RunContext) => (await map(each, ['a'])).failed;
  const answers = { ask: 'this' };
  expect([
    await run(body, { answers }),
    await run(body, { answers, approvals: { 'map.mail': 'no' } }),
  ]).toEqual([0, 1]);
  expect(world.log).toEqual(['a this']);
  await expect(run(body)).rejects.toThrow('pass an answer');
});

test.each([
  [[book, ['a']], 'a task with `run` or `plan`'],
  [[{ ...booking, queue: String }, ['a']], 'has `queue`'],
  [[booking, 'abc'], 'an array'],
  [[booking, numbered(100_001)], 'at most 100000'],
  [[booking, ['a'], { atOnce: 0 }], '`atOnce`'],
  [[booking, ['a'], { budget: {} }], '`atOnce`, `id` and `trusted`'],
])('invalid arguments are refused (%#)', async (given, message) => {
  await expect(run(({ map }) => map(...(given as Parameters<typeof map>)))).rejects.toThrow(message);
});

describe('crashTest', () => {
  const crash = (compensate: (undo: { input: unknown; outcome: string }) => void, booked: Set<unknown>) => {
    const hotel = agent('book', (night) => (booked.add(night), night), { compensate });
    world.run = async ({ map, call }) => {
      if ((await map(booking, ['a', 'b'])).failed > 0) throw new Error('A night is missing');
      return call(hotel, 'c');
    };
    return crashTest(
      'job',
      {},
      {
        config: defineTeam({ agents: [hotel], tasks: [job, booking] }),
        reset: () => booked.clear(),
        check: ({ outcome }) => booked.size === (outcome === 'completed' ? 3 : 0),
      },
    );
  };

  test('after any crash, failure or cancellation, all or none of the rows remain', async () => {
    const booked = new Set<unknown>();
    expect((await crash(({ input }) => void booked.delete(input), booked)).passed).toBeGreaterThan(20);
  });

  test('it finds a compensation that misses a half-done row', async () => {
    const booked = new Set<unknown>();
    const careless = crash(
      ({ input, outcome }) => void (outcome === 'completed' && booked.delete(input)),
      booked,
    );
    await expect(careless).rejects.toThrow('map.1.book');
  });
});
