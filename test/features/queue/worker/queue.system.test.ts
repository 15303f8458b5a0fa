// The option `queue` without a real server.
import { setTimeout } from 'node:timers/promises';
import { z } from 'zod';
import { defineTask, defineTeam } from '../../../../src';
import { opaqueName } from '../../../../src/core/naming/opaque-names';
import { queueId } from '../../../../src/core/task/queue';
import { checkBatch } from '../../../../src/features/batch/worker/check-batch';
import { TestCadre, callTask, crashTest } from '../../../../src/testing';
import { agent } from '../../../support/agents';
import { until } from '../../../support/cli';
import { Gates } from '../../../support/gates';

let log: unknown[];
let gates: Gates;
beforeEach(() => void ([log, gates] = [[], new Gates()]));

const write = agent('write', async (name) => {
  log.push(name);
  if (name === 'slow') await gates.pass('slow');
  return name;
});
const common = {
  description: 'Works',
  input: z.object({ key: z.string().default(() => String(Math.random())), name: z.string() }),
  queue: ({ key }: { key: string }) => key,
};
const sync = defineTask({ ...common, name: 'sync', run: ({ name }, { call }) => call(write, name) });
const outer = defineTask({ ...common, name: 'outer', run: (input, { call }) => call(sync, input) });
const nap = defineTask({
  ...common,
  name: 'nap',
  async run({ name }, { call, sleep }) {
    await sleep('2 days');
    return call(write, name);
  },
});
const keyless = defineTask({
  name: 'keyless',
  description: 'Calls',
  input: common.input,
  run: (input, { call }) => call(sync, input),
});
const config = defineTeam({ agents: [write], tasks: [sync, outer, keyless] });

test('`queue` must be a function, and needs `run` or `plan`', () => {
  expect(() => defineTask({ ...common, name: 'a', queue: 'key' as never, run: () => 1 })).toThrow(
    'Expected `queue` to be a function that returns a key in the task "a"',
  );
  expect(() => defineTask({ ...common, name: 'a', workflow: async () => 1 })).toThrow(
    'Expected `run` or `plan` with `queue`, not `workflow`, in the task "a"',
  );
});

test.each([
  [() => 7, 'to be a string that is not empty, got 7'],
  [() => '', 'to be a string that is not empty, got ""'],
  [() => Promise.reject(new Error('late')), 'got "a promise"'],
  [() => JSON.parse('{') as never, 'to return a key, got SyntaxError'],
])('a function that returns no key fails the task: %s', async (queue, message) => {
  const tasks = [defineTask({ ...common, name: 'a', queue: queue as never, run: () => 1 })];
  await expect(callTask('a', { name: 'a' }, { config: { agents: [], tasks } })).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringContaining(message),
  });
});

test('the key is made from the input that `run` gets, with its generated defaults', async () => {
  expect(await callTask('outer', { name: 'a' }, { config })).toBe('a');
});

test('calls of callTask with one key wait for each other, unless they are aborted', async () => {
  const run = (key: string, name: string, more = {}) => callTask('sync', { key, name }, { config, ...more });
  const first = run('k', 'slow');
  await until(() => log.length === 1);
  const second = run('k', 'second');
  await expect(run('k', 'aborted', { signal: AbortSignal.abort() })).rejects.toThrow(/cancel/i);
  await run('other', 'other');
  gates.open('slow');
  await Promise.all([first, second]);
  expect(log).toEqual(['slow', 'other', 'second']);
});

test('in callTask and crashTest, a caller without a key takes that of its call', async () => {
  const run = (key: string, name: string) => callTask('keyless', { key, name }, { config });
  const first = run('k', 'slow');
  await until(() => log.length === 1);
  const second = run('k', 'second');
  await run('other', 'other');
  gates.open('slow');
  await Promise.all([first, second]);
  expect(log).toEqual(['slow', 'other', 'second']);
  await crashTest('keyless', { key: 'k', name: 'a' }, { config, check: () => true });
});

test('crashTest runs a task that calls another one with its key', async () => {
  await expect(
    crashTest('outer', { key: 'k', name: 'a' }, { config, check: () => true }),
  ).resolves.toBeDefined();
});

describe('parallel calls of a task with `queue`', () => {
  const pair = defineTask({
    ...common,
    name: 'pair',
    async run({ name }, { call }) {
      await call(write, name);
      await call(write, name);
      if (name === 'fails') throw new Error('No funds');
    },
  });
  const nested = defineTask({
    ...common,
    name: 'nested',
    run: ({ key }, { call }) => Promise.all(['b', 'c'].map((name) => call(pair, { key, name }))),
  });
  const indirect = defineTask({
    name: 'indirect',
    description: 'Calls',
    input: common.input,
    run: (input, { call }) => call(pair, input),
  });

  test.each([true, false])('run one at a time at each level (the caller has the key: %s)', async (hasKey) => {
    const all = defineTask({
      name: 'all',
      description: 'Calls',
      input: common.input,
      ...(hasKey && { queue: common.queue }),
      async run({ key }, { call }) {
        await Promise.allSettled([
          call(pair, { key, name: 'a' }),
          call(nested, { key, name: '' }),
          call(pair, { key, name: 'fails' }),
          call(indirect, { key, name: 'd' }),
        ]);
      },
    });
    const tasks = [all, pair, nested, indirect];
    await callTask('all', { key: 'k', name: '' }, { config: { agents: [write], tasks }, full: true });
    expect(log.join(' ')).toBe('a a b b c c fails fails d d');
  });

  test('wait for the running step of a call that lost a race', async () => {
    const race = defineTask({
      name: 'race',
      description: 'Gives up a call',
      input: z.object({}),
      run: (_, { call }) => Promise.race([call(pair, { key: 'k', name: 'slow' }), call(watch, null)]),
    });
    const watch = agent('watch', async () => (await until(() => log.length > 0), null));
    const open = agent('open', async () => {
      // Gives the next call time to start too early.
      await setTimeout(200);
      log.push('opened');
      gates.open('slow');
      return null;
    });
    const all = defineTask({
      ...common,
      name: 'all',
      async run(input, { call }) {
        await call(race, {});
        await Promise.all([call(pair, input), call(open, null)]);
      },
    });
    const team = { agents: [write, watch, open], tasks: [all, pair, race] };
    await callTask('all', { key: 'k', name: 'next' }, { config: team, full: true });
    expect(log).toEqual(['slow', 'opened', 'next', 'next']);
  });
});

test('the check of a batch refuses the task', async () => {
  await expect(checkBatch(sync, [{ name: 'a' }])).rejects.toThrow(
    '"sync" has `queue`, so it cannot run as rows',
  );
});

test('in TestCadre, a task waits for days, and joins again if its queue is terminated', async () => {
  const team = await TestCadre.create({ agents: [write], tasks: [sync, nap] });
  try {
    const first = await team.client.start('nap', { key: 'k', name: 'first' });
    await until(async () => (await first.describe()).state.queue?.held === true);
    const second = await team.client.start('sync', { key: 'k', name: 'second' });
    await until(async () => (await second.describe()).state.queue?.behind === first.id);
    await second.result();
    expect(log).toEqual(['first', 'second']);

    const third = await team.client.start('nap', { key: 'k', name: 'third' });
    await until(async () => (await third.describe()).state.queue?.held === true);
    const fourth = await team.client.start('sync', { key: 'k', name: 'fourth' });
    await until(async () => (await fourth.describe()).state.queue?.behind === third.id);
    await team.client.temporal.workflow
      .getHandle(queueId(team.client.cadre, opaqueName('k'), undefined))
      .terminate();
    expect(await fourth.result()).toBe('fourth');
  } finally {
    await team.close();
  }
});
