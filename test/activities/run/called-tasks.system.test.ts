// Tasks that `run` and agents call.
import { join } from 'node:path';
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { type CadreError, defineTask, defineTeam, modelAgent, step } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { crashTest } from '../../../src/testing';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { playing } from '../../support/folders';
import { book, broken, echo, hang, lead, mail, origin, safe, stepIs, useStage, world } from './stage';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { until } from '../../support/cli';

const model = modelOfFile();
const bodies: ((context: RunContext) => unknown)[] = [];
/** Returns the input with which the task `inner` runs `run`. */
const body = (run: (context: RunContext) => unknown): number => bodies.push(run) - 1;
const common = { description: 'Works', input: z.number() };
const inner = defineTask({ ...common, name: 'inner', run: (at, context) => bodies[at]?.(context) });
const sharing = defineTask({
  ...common,
  name: 'sharing',
  sharesKnowledge: true,
  run: (at, context) => bodies[at]?.(context),
});
const trip = defineTask({
  name: 'trip',
  description: 'Books two nights',
  input: z.object({ city: z.string(), key: z.string().default(randomUUID) }),
  async run({ city, key }, { call }) {
    await call(safe, key);
    await call(book, `${city} 1`);
    return call(book, `${city} 2`);
  },
});
const keyed = defineTask({
  name: 'keyed',
  description: 'Has a generated default',
  input: z.object({ key: z.string().default(randomUUID) }),
  run: async ({ key }, { call }) => (await call(safe, key), call(broken, key, { compensate: false })),
});
const namesake = defineTask({ ...common, name: 'echo', run: () => 1 });
const planned = defineTask({ ...common, name: 'planned', plan: () => step(echo, 1) });
const unlisted = defineTask({ ...common, name: 'unlisted', run: () => 1 });
const counter = agent(
  'counter',
  (_, { knowledge }) => (knowledge.counter('n').increment(), knowledge.counter('n').value()),
);
const planner = modelAgent({
  name: 'agent',
  description: 'Plans',
  instructions: 'agent',
  model: 'openai/gpt-6-luna',
  agents: [{ agent: trip, allowWritesAfterUntrusted: true }],
});
const team = { agents: [counter, planner], tasks: [inner, sharing, trip, keyed, namesake, planned] };
const messageOf = (error: unknown): string => (error as Error).message;

describe.each([
  ['cached functions', { cache: '' }] as const,
  ['replays and short runs', { cache: '0', runEvents: 40 }] as const,
])('with %s', (_name, options) => {
  const { start, end, run, client } = useStage({ ...options, ...team });

  test('a called task is a step with its own calls, and they are undone in reverse order', async () => {
    const task = await start(async ({ call }) => {
      await call(book, 'flight');
      await call(trip, { city: 'Oslo' });
      await call(trip, { city: 'Rome' });
      return call(broken, 'car');
    });
    expect(messageOf(await end(task))).toContain('sold out');
    const done = ['flight', 'Oslo 1', 'Oslo 2', 'Rome 1', 'Rome 2'];
    expect(world.log).toEqual([...done, ...[...done, 'car'].toReversed().map((one) => `undo ${one}`)]);
    const { steps } = (await task.describe()).state;
    expect([steps['trip'], steps['trip-2.book-2']]).toMatchObject([
      { output: { value: 'Oslo 2 done' } },
      { kind: 'completed' },
    ]);
  });

  test('a caught failure undoes only the steps of that task', async () => {
    const failing = body(async ({ call }) => (await call(book, 'inner'), call(broken, 'car')));
    const result = await run(async ({ call }) => {
      await call(book, 'outer');
      return call(inner, failing).catch(({ type }: CadreError) => type);
    });
    expect([result, world.log]).toEqual(['StepFailed', ['outer', 'inner', 'undo car', 'undo inner']]);
  });

  test('called tasks sleep and ask, and each message goes to only one', async () => {
    const waits = body(
      async ({ sleep, receive, random }) => (await sleep(1), [await receive('go'), random()]),
    );
    const asks = body(async ({ ask }) => (await ask('Ready?')).answer);
    const task = await start(({ call }) =>
      Promise.all([call(inner, waits), call(inner, waits), call(inner, asks, { id: 'check' })]),
    );
    for (const id of ['inner.receive', 'inner-2.receive']) await stepIs(task, id, 'suspended');
    await Promise.all([task.send('go', 'a'), task.send('go', 'b')]);
    await stepIs(task, 'check.ask', 'asking');
    await task.answer('check.ask', 'yes', await task.question('check.ask'));
    const [first, second, answer] = (await end(task)) as [[string, number], [string, number], string];
    expect([[first[0], second[0]].sort(), first[1] === second[1], answer]).toEqual([
      ['a', 'b'],
      false,
      'yes',
    ]);
  });

  test('a cancellation, and the end of a race, undo the steps of a called task', async () => {
    const slow = body(async ({ call }) => (await call(book, 'a'), call(hang, 'b')));
    const cancelled = await start(({ call }) => call(inner, slow));
    await stepIs(cancelled, 'inner.hang', 'scheduled');
    await cancelled.cancel();
    await end(cancelled);
    expect(world.log.splice(0).filter((one) => one !== 'undo b')).toEqual(['a', 'undo a']);
    const idle = body(async ({ call, sleep }) => (await call(book, 'c'), sleep('1 day')));
    const raced = await start(({ call, receive }) => Promise.race([call(inner, idle), receive('stop')]));
    await stepIs(raced, 'inner.sleep', 'suspended');
    await raced.send('stop', 'stopped');
    expect([await end(raced), world.log]).toEqual(['stopped', ['c', 'undo c']]);
  });

  test('a raised budget and a fork continue inside the called task', async () => {
    const three = body(
      async ({ call }) => (
        await call(mail, 'a'), await call(mail, 'b'), call(broken, 'c', { compensate: false })
      ),
    );
    const stopped = await start(({ call }) => call(inner, three), { budget: { steps: 1 } });
    expect(await end(stopped)).toMatchObject({ type: 'BudgetReached' });
    const resumed = await stopped.resume({ budget: { steps: 9 } });
    expect(messageOf(await end(resumed))).toContain('sold out');
    world.isBroken = false;
    expect(await end(client().task((await client().fork(resumed.id, { repeatEffects: true })).id))).toBe(
      'fixed',
    );
    expect(world.log).toEqual(['a', 'b']);
  });
});

describe('with default settings', () => {
  const { start, end, run, client, batchId } = useStage(team);
  const refusal = async (work: (context: RunContext) => unknown) => messageOf(await run(work));

  test('an invalid input rejects the call, and other mistakes fail the task', async () => {
    expect(await run(({ call }) => call(trip, {} as never).catch(messageOf))).toMatch(
      /input of the task "trip".*city/s,
    );
    expect(await refusal(({ call }) => call(planned, 1))).toContain('has no function `run`');
    expect(await refusal(({ call }) => call(namesake, 1))).toContain('an agent has the same name');
    expect(await refusal(({ call }) => call(unlisted, 1))).toContain('list it in `tasks`');
    expect(await refusal(({ call }) => call(inner, 0, { approval: true } as never))).toContain(
      'left out for a task',
    );
    const pivot = body(({ call }) => call(mail, 'pay', { kind: 'pivot' }));
    expect(await refusal(({ call }) => call(inner, pivot))).toContain('pivot in a called task');
    const endless: number = body(({ call }) => call(inner, endless));
    expect(await refusal(({ call }) => call(inner, endless))).toContain('at most 5 levels');
    expect(world.log).toEqual([]);
  });

  test('untrusted text passes into a called task and out of it', async () => {
    const [trusted, reads, checks] = [safe, echo, origin].map((one) => body(({ call }) => call(one, 1))) as [
      number,
      number,
      number,
    ];
    const result = await run(async ({ call }) => {
      await call(inner, trusted);
      const before = await call(inner, checks);
      await call(inner, reads, { id: 'reader' });
      return [before, await call(inner, checks)];
    });
    expect(result).toEqual([[], ['reader']]);
  });

  test('a fork keeps the generated default of a called task', async () => {
    const failed = await start(({ call }) => call(keyed, {}));
    await end(failed);
    world.isBroken = false;
    const fork = await client().fork(failed.id, { repeatEffects: true });
    expect(await end(client().task(fork.id))).toBe('fixed');
  });

  test('agents and models call tasks', async () => {
    world.lead = (_input, { call }) => call(trip, { city: 'Oslo' });
    model.becomes(playing({ agent: [{ name: 'trip', input: { city: 'Rome' } }] }));
    expect(await run(async ({ call }) => [await call(lead, 1), await call(planner, 1)])).toEqual([
      'Oslo 2 done',
      'done',
    ]);
    expect(model.calls.at(-1)?.request.messages.at(-1)?.text).toContain('Rome 2 done');
    const turn = await client().thread(batchId(), { agent: 'agent' }).send('Go');
    await turn.result();
    await (await turn.undo()).result();
    expect(world.log.slice(4)).toEqual(['Rome 1', 'Rome 2', 'undo Rome 2', 'undo Rome 1']);
  });

  test('a row calls a task, also if that asks a person', async () => {
    const asks = body(async ({ call, ask }) => (await call(book, 'before'), (await ask('Ready?')).answer));
    world.run = async ({ call }) => [await call(trip, { city: 'Oslo' }), await call(inner, asks)];
    const id = batchId();
    const batch = await client().batch({ id, task: 'job', rows: [{}] });
    const row = client().task(`${id}.row-1`);
    await stepIs(row, 'inner.ask', 'asking');
    await row.answer('inner.ask', 'yes', await row.question('inner.ask'));
    for await (const result of batch) expect(result).toMatchObject({ output: ['Oslo 2 done', 'yes'] });
    expect(world.log).toEqual(['Oslo 1', 'Oslo 2', 'before']);
  });
});

test('after any crash, failure or cancellation, all or none of the bookings remain', async () => {
  const booked = new Set<unknown>();
  const hotel = agent('book', (night) => (booked.add(night), night), {
    compensate: ({ input }) => void booked.delete(input),
  });
  const outer = defineTask({
    ...common,
    name: 'outer',
    run: (_, { call }) => Promise.all(['a', 'b'].map((city) => call(trip, { city }))),
  });
  const { passed } = await crashTest('outer', 1, {
    config: defineTeam({ agents: [hotel, safe], tasks: [outer, trip] }),
    reset: () => booked.clear(),
    check: ({ outcome }) => booked.size === (outcome === 'completed' ? 4 : 0),
  });
  expect(passed).toBeGreaterThan(20);
});

test('crashTest lets a timer in a called task win its race', async () => {
  const race = body(({ call, sleep }) =>
    Promise.race([call(safe, 'agent'), sleep('1 hour').then(() => 'timer')]),
  );
  const outer = defineTask({ ...common, name: 'outer', run: (_, { call }) => call(inner, race) });
  const results = new Set<unknown>();
  const config = defineTeam({ agents: [safe], tasks: [outer, inner] });
  await crashTest('outer', 1, { config, check: ({ result }) => void results.add(result) });
  expect([...results]).toEqual(expect.arrayContaining(['agent', 'timer']));
});

describe('in a Saga,', () => {
  let cadre: ServerCadre;
  beforeAll(async () => {
    cadre = await startServerCadre([lead, echo, broken, book], {
      tasks: [inner],
      workflowsPath: join(__dirname, 'saga-workflows.ts'),
      settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 20 }],
    });
  });
  afterAll(() => cadre.close());

  test('a caught failure is undone before the next step', async () => {
    Object.assign(world, { log: [], isBroken: true });
    await (await cadre.client.startWorkflow('secondTry', {})).result();
    expect(world.log).toEqual(['undo car', 'train']);
  });

  test('a cancelled step is undone before the next step, and a later run cannot continue it', async () => {
    Object.assign(world, { log: [], isBroken: true });
    world.lead = async (input, { call }) => {
      if (input === 'stay') return [await call(book, 'room'), await call(echo, 1, { approval: true })];
      await until(() => world.log.includes('room'));
      return call(broken, 'car');
    };
    const task = await cadre.client.startWorkflow('inTwoRuns', {});
    await expect(task.result()).rejects.toThrow('cancelled and undone');
    expect(world.log.filter((line) => /room|train/.test(line))).toEqual([
      'room',
      'undo room',
      'train',
      'undo train',
    ]);
  });

  test('a task that sleeps completes although its history is long', async () => {
    const naps = body(
      async ({ call, sleep }) => (await call(echo, 1), await sleep(100), await sleep(100), 'rested'),
    );
    world.lead = (_input, { call }) => call(inner, naps);
    expect(await (await cadre.client.startWorkflow('trips', {})).result()).toEqual(['rested', 'rested']);
  });
});

test.each([
  [{ agents: [planned] }, 'a task with a function `run`'],
  [{ agents: [{ agent: trip, approval: true }] }, 'approval'],
  [{ handoffs: [trip] }, 'put a task into `agents`'],
])('a model agent refuses a task that it cannot call (%#)', (options, message) => {
  expect(() => modelAgent({ name: 'a', description: 'A', instructions: 'a', ...options } as never)).toThrow(
    message,
  );
});

describe('in a task that does not share knowledge', () => {
  const isolated = defineTask({
    ...common,
    name: 'inner',
    sharesKnowledge: false,
    run: (at, context) => bodies[at]?.(context),
  });
  const { run } = useStage({ agents: [counter], tasks: [isolated, sharing], sharesKnowledge: false });

  test('the option `sharesKnowledge` of a called task applies inside it', async () => {
    const twice = body(async ({ call }) => [await call(counter, 1), await call(counter, 2)]);
    expect(await run(async ({ call }) => [await call(isolated, twice), await call(sharing, twice)])).toEqual([
      [1, 1],
      [1, 2],
    ]);
  });
});
