// Votes with absent voters, in a team with the default settings of `defineTeam`.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, defineTask, isCadreError } from '../../../src';
import type { VoteCallOptions } from '../../../src/activities/delegation/call';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** The input has one letter per voter: `s` ships, `w` waits, and `x` fails. */
const voters = [0, 1, 2, 3, 4].map((seat) =>
  defineAgent({
    name: `voter-${seat}`,
    description: 'Votes',
    input: z.string(),
    output: z.string(),
    policy: { startToClose: `${seat + 1} minutes` },
    act(seats) {
      if (seats[seat] === 'x') throw ApplicationFailure.nonRetryable('No credit', 'NoCredit');
      return seats[seat] === 's' ? 'ship' : 'wait';
    },
  }),
);
const release = defineTask({
  name: 'release',
  description: 'Votes',
  input: z.object({ seats: z.string(), options: z.custom<VoteCallOptions>() }),
  run: ({ seats, options }, { call }) => call(voters, seats, options),
});
/** Its first call opens its breaker, and its fallback is the first voter. */
function makeDoubter(name: string, cooldown = 1000) {
  let calls = 0;
  return defineAgent({
    name,
    description: 'Votes',
    input: z.string(),
    output: z.string(),
    policy: {
      breaker: { minimumCalls: 1, cooldown },
      onOpen: { fallback: 'voter-0' },
      retry: { initialInterval: 10 },
    },
    act() {
      calls += 1;
      if (calls === 1) throw Object.assign(new Error('It is down'), { status: 503 });
      return 'wait';
    },
  });
}
const doubter = makeDoubter('doubter');
const twins = ['left', 'right'].map((name) => makeDoubter(name, 8000));
const both = defineTask({
  name: 'both',
  description: 'Votes',
  input: z.string(),
  run: (seats, { call }) => call(twins, seats, { quorum: 'unanimous', requireQuorum: true }),
});
const pair = defineTask({
  name: 'pair',
  description: 'Votes',
  input: z.string(),
  run: (seats, { call }) => call([doubter, ...voters.slice(0, 1)], seats, { quorum: 'unanimous' }),
});
const careful = defineTask({
  name: 'careful',
  description: 'Returns the type of a failure',
  input: z.string(),
  run: (seats, { call }) =>
    call(voters, seats).catch((error: unknown) => {
      if (!isCadreError(error) || error.type !== 'StepFailed') throw error;
      return error.details.failed.failure.type;
    }),
});
const race = defineTask({
  name: 'race',
  description: 'Takes the first answer',
  input: z.string(),
  run: (seats, { call }) => Promise.any([...voters, ...voters].map((voter) => call(voter, seats))),
});
/** Each judge returns its entry of the input. */
const makeJudges = (name: string, output: z.ZodType) =>
  [0, 1].map((seat) =>
    defineAgent({
      name: `${name}-${seat}`,
      description: 'Votes',
      input: z.array(z.unknown()),
      output,
      act: (outputs) => outputs[seat],
    }),
  );
const panels = {
  loose: makeJudges('loose', z.unknown()),
  typed: makeJudges('typed', z.object({ choice: z.unknown() })),
};
const review = defineTask({
  name: 'review',
  description: 'Votes',
  input: z.object({ panel: z.enum(['loose', 'typed']), outputs: z.array(z.unknown()) }),
  run: ({ panel, outputs }, { call }) => call(panels[panel], outputs),
});

const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([...voters, doubter, ...twins, ...panels.loose, ...panels.typed], {
    tasks: [release, pair, both, careful, race, review],
  });
});
afterAll(() => cadre.close());

const start = (seats: string, options: VoteCallOptions = {}) =>
  cadre.client.start<typeof release>('release', { seats, options });
const vote = async (seats: string, options?: VoteCallOptions) =>
  (await start(seats, options)).result().catch((error: unknown) => error);
const undecided = (text: string) => ({
  details: { failed: { failure: { type: 'VoteUndecided', message: expect.stringContaining(text) } } },
});

test('a vote fails with its tally if the missing ballots could have changed the winner', async () => {
  expect(await vote('xxsxx')).toMatchObject(undecided('1 for "ship", 4 missing'));
});

test('a majority decides although two voters fail', async () => {
  expect(await vote('ssxxs')).toMatchObject({ choice: 'ship', by: 'quorum' });
});

test('a vote fails if it misses the quorum that it names', async () => {
  expect(await vote('sssww', { quorum: 'twoThirds' })).toMatchObject(
    undecided('needs 4 equal ballots of 5 (twoThirds), and got: 3 for "ship", 2 for "wait"'),
  );
});

test('a tie fails, even with `requireQuorum: false`', async () => {
  for (const options of [{}, { requireQuorum: false }])
    expect(await vote('sswwx', options)).toMatchObject(undecided('a tie: 2 for "ship", 2 for "wait"'));
});

test('a voter does not complete a required quorum as the fallback of another voter', async () => {
  const task = await cadre.client.start<typeof pair>('pair', 's');
  await expect(task.result()).rejects.toMatchObject(undecided('1 for "wait", 1 for "ship"'));
});

test('one fallback does not complete a required quorum for two voters', async () => {
  const task = await cadre.client.start<typeof both>('both', 's');
  await expect(task.result()).rejects.toMatchObject(undecided('needs 2 equal ballots of 2'));
});

test('a quorum that is not required leaves the decision to the most ballots', async () => {
  for (const seats of ['sssww', 'sssxx'])
    expect(await vote(seats, { quorum: 'unanimous', requireQuorum: false })).toMatchObject({
      choice: 'ship',
      by: 'leader',
    });
});

test('the default time limit is the longest attempt of a voter', async () => {
  const task = await start('sssss');
  await task.result();
  const { events } = await cadre.client.temporal.workflow.getHandle(task.id).fetchHistory();
  const timers = events?.flatMap(({ timerStartedEventAttributes: timer }) => timer ?? []) ?? [];
  expect(timers.map((timer) => Number(timer.startToFireTimeout?.seconds))).toEqual([300]);
});

test('`run` reads VoteUndecided from the StepFailed of a vote', async () => {
  const task = await cadre.client.start<typeof careful>('careful', 'xxsxx');
  expect(await task.result()).toBe('VoteUndecided');
});

test('a lost `Promise.any` names its causes', async () => {
  const task = await cadre.client.start<typeof race>('race', 'xxxxx');
  await expect(task.result()).rejects.toMatchObject({
    message: expect.stringMatching(/All promises were rejected: (Step [^;]+ No credit; ){5}and 5 more$/),
    details: { failed: { failure: { type: 'AggregateError', cause: { type: 'StepFailed' } } } },
  });
});

test('a vote warns only if its ballots are objects without `choice` that all differ', async () => {
  const warnings = async (panel: keyof typeof panels, write: (text: string) => unknown) => {
    const outputs = ['a', 'b'].map(write);
    const task = await cadre.client.start<typeof review>('review', { panel, outputs });
    await expect(task.result()).rejects.toMatchObject(undecided('a tie'));
    return warn.mock.calls.map(([text]) => String(text)).filter((text) => text.includes('all differ'));
  };
  expect(await warnings('loose', (text) => text)).toEqual([]);
  expect(await warnings('loose', (reason) => ({ choice: { reason }, reason }))).toEqual([]);
  expect(await warnings('typed', (plan) => ({ choice: { plan } }))).toEqual([]);
  expect(await warnings('loose', (reason) => ({ verdict: 'block', reason }))).toEqual([
    expect.stringContaining('loose-0, loose-1'),
  ]);
});
