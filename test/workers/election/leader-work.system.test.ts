// Requests of a task to its leader, on a real server. The test plays the leader, so that it can fail.
import { ApplicationFailure } from '@temporalio/common';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { TaskFailedError } from '../../../src/client/task/task-failed-error';
import { type LeaderWork, MAIN } from '../../../src/core/naming/names';
import type { Plan, Step } from '../../../src/core/task/plan';
import type { TaskEvent } from '../../../src/core/event-log/event';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { agent, step } from '../../support/agents';
import { scriptLeader } from '../../support/scripted-leader';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { logOf } from '../../support/team-processes';

const TERM = 7;
const never = (signal: AbortSignal) =>
  new Promise<never>((_resolve, reject) =>
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true }),
  );
const fails = (what: string) => () => {
  throw ApplicationFailure.nonRetryable(what, 'Broken');
};
const agents: readonly AnyAgent[] = [
  agent('yes', () => ({ choice: 'yes', reason: 'it is so' })),
  agent('no', () => 'no'),
  agent('mute', (_input, { signal }) => never(signal)),
  agent('spoiled', fails('no opinion')),
  agent('echo', (input) => input),
  agent('cannot', fails('cannot'), { skills: ['count', 'add'] }),
  agent('can', (_input, { term }) => `done in term ${term}`, { skills: ['count'] }),
  agent('cannot-either', fails('cannot either'), { skills: ['count', 'add'] }),
  agent('alone', fails('alone'), { skills: ['swim'] }),
  agent('nor-i', fails('nor I'), { skills: ['dive'] }),
  agent('nor-we', fails('nor we'), { skills: ['dive'] }),
  agent('nor-they', fails('nor they'), { skills: ['dive'] }),
  agent('nor-anyone', fails('nor anyone'), { skills: ['dive'] }),
  agent('away', (input) => input, { pool: 'nowhere', skills: ['write'], policy: { scheduleToStart: 200 } }),
  agent('here', () => 'written', { skills: ['write'] }),
];
/** Agents that only the leader knows in the current test. */
let leaders: AnyAgent[] = [];
/** Replacements for the next activities of the leader. */
let instead: Partial<Record<LeaderWork, ((normally: () => Promise<unknown>) => Promise<unknown>)[]>> = {};
let cadre: ServerCadre;
let stop: () => Promise<void>;

beforeAll(async () => {
  cadre = await startServerCadre(agents, {
    roles: ['workflows', 'agents'],
    serve: [MAIN],
    lease: 1500,
  });
  stop = await scriptLeader(cadre, {
    agents: () => [...agents, ...leaders],
    pollers: (queue) => (queue.endsWith('nowhere') ? 0 : 1),
    answer({ work, normally }) {
      const inItsTerm = (): Promise<unknown> => normally(TERM);
      return instead[work]?.shift()?.(inItsTerm) ?? inItsTerm();
    },
  });
});

afterAll(async () => {
  await stop();
  await cadre.close();
});

beforeEach(() => {
  leaders = [];
  instead = {};
});

async function run(steps: readonly Step[], planned = false) {
  const plan: Plan = { steps };
  const task = await cadre.client.start({ goal: 'a goal', ...(planned ? {} : { plan }) });
  const result = await task.result().catch((error: unknown) => error);
  const events = await logOf(task);
  const told = await cadre.client.temporal.workflow.getHandle(task.id).query<{ state: unknown }>('state');
  expect((await task.describe()).state).toEqual(told.state);
  return { result, events, task, of: typesOf(events) };
}

const typesOf =
  (events: readonly LoggedTaskEvent[]) =>
  <Type extends TaskEvent['type']>(type: Type) =>
    events.filter((event): event is LoggedTaskEvent & { type: Type } => event.type === type);

const vote = (id: string, voters: string[], more: object = {}): Step => ({
  id,
  instruction: `vote on ${id}`,
  vote: { agents: voters, ...more },
});

describe('a vote', () => {
  const LOOSE = { quorum: 'unanimous', requireQuorum: false };

  test('is decided as soon as there is a quorum, the other ballots are withdrawn, and each is in the log', async () => {
    const steps = [vote('a', ['yes', 'mute', 'yes']), step('b', 'echo', { input: { $output: 'a' } })];
    const { result, of, task } = await run(steps);
    const tally = [{ choice: 'yes', ballots: 2 }];
    expect(result).toEqual({ b: { choice: 'yes', by: 'quorum', term: TERM, tally, voters: 3 } });
    expect(
      of('ballotCast').map(({ voter, agent: name, choice, reason }) => [voter, name, choice, reason]),
    ).toEqual(
      expect.arrayContaining([
        [1, 'yes', 'yes', 'it is so'],
        [3, 'yes', 'yes', 'it is so'],
      ]),
    );
    expect(of('ballotWithdrawn')).toMatchObject([{ voter: 2, agent: 'mute' }]);
    expect(of('arbitrationRequested')).toEqual([]);
    expect((await task.describe()).state.steps['a']).toMatchObject({ kind: 'completed' });
  });

  test.each([
    ['no quorum', ['no', 'no', 'yes'], LOOSE, 'noQuorum', 'no', /most ballots: 2 ballots/],
    [
      'the time limit',
      ['no', 'mute', 'mute'],
      { timeLimit: 300 },
      'timeLimit',
      'no',
      /most ballots: 1 ballot/,
    ],
    ['a spoiled ballot', ['no', 'no', 'spoiled'], LOOSE, 'noQuorum', 'no', /most ballots/],
    [
      'an answer that was no choice',
      ['yes', 'yes', 'no'],
      { ...LOOSE, choices: ['yes', 'maybe'] },
      'noQuorum',
      'yes',
      /most/,
    ],
  ] as const)(
    'with %s is decided by the leader, and the log shows that',
    async (_what, voters, more, why, choice, reason) => {
      const { result, of } = await run([vote('a', [...voters], more)]);
      expect(of('arbitrationRequested')).toMatchObject([{ step: 'a', why, term: TERM }]);
      expect(result).toMatchObject({ a: { choice, by: 'leader', term: TERM, voters: voters.length } });
      expect(of('voteDecided')[0]?.outcome.reason).toMatch(reason);
    },
  );

  test.each([
    ['a tie', ['yes', 'no'], {}],
    ['a spoiled ballot', ['spoiled', 'no'], {}],
    ['an answer that was no choice', ['no', 'yes'], { choices: ['yes', 'maybe'] }],
  ] as const)('with %s fails if no choice has a clear lead', async (_what, voters, more) => {
    const { result } = await run([vote('a', [...voters], more)]);
    expect(result).toMatchObject({ details: { failed: { failure: { type: 'VoteUndecided' } } } });
  });

  test('without any answer fails the task, with the reason', async () => {
    const { result, of } = await run([vote('a', ['spoiled', 'spoiled'])]);
    expect(result).toBeInstanceOf(TaskFailedError);
    expect(result).toMatchObject({
      type: 'StepFailed',
      details: { failed: { failure: { type: 'VoteUndecided' } } },
    });
    expect(of('ballotSpoiled').map(({ failure }) => failure.message)).toEqual(['no opinion', 'no opinion']);
  });

  test("without a quorum is decided by the team's arbiter if there is one", async () => {
    leaders = [
      agent('arbiter', (request) => ({
        choice: 'no',
        reason: `of ${Object.keys(request as object).length}`,
      })),
    ];
    const { result } = await run([vote('a', ['yes', 'no'], { choices: ['yes', 'no'] })]);
    expect(result).toMatchObject({ a: { choice: 'no', by: 'leader', reason: 'of 6' } });
  });
});

describe('a step without attempts left', () => {
  test('goes to the agent with the most shared skills, in its term', async () => {
    const { result, of } = await run([step('a', 'cannot-either')]);
    expect(result).toEqual({ a: `done in term ${TERM}` });
    expect(of('assigned').map(({ agent: name, term, by }) => [name, term, by])).toEqual([
      ['cannot', TERM, 'leader'],
      ['can', TERM, 'leader'],
    ]);
    expect(of('stepFailed').map(({ failure }) => failure.message)).toEqual(['cannot either', 'cannot']);
  });

  test('is reassigned at most twice', async () => {
    const { result, of } = await run([step('a', 'nor-i')]);
    expect(of('assigned')).toHaveLength(2);
    expect(of('stepFailed')).toHaveLength(3);
    expect(result).toMatchObject({ type: 'StepFailed' });
  });

  test('stays failed if no other agent has its skills, and the log shows that', async () => {
    const { result, of } = await run([step('a', 'alone')]);
    expect(of('notAssigned')).toMatchObject([{ step: 'a', reason: 'no other agent has a skill of alone' }]);
    expect(result).toMatchObject({ type: 'StepFailed', message: 'Step "a" (alone) failed: alone' });
  });

  test("goes to the agent that the team's assigner chooses", async () => {
    leaders = [agent('assigner', () => ({ agent: 'echo', reason: 'it never fails' }))];
    const { of } = await run([step('a', 'alone', { input: 1 })]);
    expect(of('assigned')).toMatchObject([{ agent: 'echo', by: 'assigner', reason: 'it never fails' }]);
  });

  test('can also be one that no worker took in time, or whose agent the worker does not know', async () => {
    const { result } = await run([step('a', 'away')]);
    expect(result).toEqual({ a: 'written' });
    leaders = [agent('ghost', () => 1, { skills: ['count'] })];
    const { of } = await run([step('a', 'ghost')]);
    expect(of('stepFailed')[0]?.failure).toMatchObject({ type: 'AgentUnknown' });
    expect(of('assigned')[0]).toMatchObject({ agent: 'cannot' });
  });
});

describe("the leader's work", () => {
  const planner = agent('planner', () => ({ steps: [step('a', 'echo', { input: 1 })] }));

  test('that was handed back, or whose leader was lost, is repeated without counting', async () => {
    leaders = [planner];
    const handedBack = async () => {
      throw ApplicationFailure.nonRetryable('stopping', 'HandedBack');
    };
    const frozen = (normally: () => Promise<unknown>) =>
      new Promise((resolve) => setTimeout(() => resolve(normally()), 2000));
    instead = { plan: [...Array.from({ length: 6 }, () => handedBack), frozen] };
    const { result, of } = await run([], true);
    expect(result).toEqual({ a: 1 });
    expect(of('leaderWorkReturned').map(({ why }) => why)).toEqual([
      ...Array.from({ length: 6 }, () => 'handedBack'),
      'heartbeatLost',
    ]);
    expect(of('planned')).toMatchObject([{ by: 'planner', term: TERM }]);
  });

  test('from a lower term than the task has seen is discarded and repeated', async () => {
    const stale = async (normally: () => Promise<unknown>) => ({
      ...((await normally()) as object),
      term: TERM - 1,
    });
    instead = { aggregate: [stale, stale] };
    const { result, of, task } = await run([step('a', 'echo', { input: 1 })]);
    expect(result).toEqual({ a: 1 });
    expect(of('leaderWorkReturned')).toMatchObject([
      { work: 'aggregate', why: 'staleTerm' },
      { work: 'aggregate', why: 'staleTerm' },
    ]);
    expect(of('aggregated')).toMatchObject([{ term: TERM }]);
    expect((await task.describe()).state.aggregated).toEqual({ by: 'leader', term: TERM });
  });

  test('is the result if the team has an aggregator', async () => {
    leaders = [agent('aggregator', (input) => ({ all: (input as { outputs: unknown }).outputs }))];
    const { result, of } = await run([step('a', 'echo', { input: 1 }), step('b', 'echo', { input: 2 })]);
    expect(result).toEqual({ aggregate: { all: { a: 1, b: 2 } } });
    expect(of('aggregated')).toMatchObject([{ by: 'aggregator', term: TERM }]);
  });

  test('that fails is retried, and then fails the task', async () => {
    leaders = [planner];
    const broken = async () => {
      throw new Error('not yet');
    };
    instead = { plan: [broken] };
    const { result, of } = await run([], true);
    expect(result).toEqual({ a: 1 });
    expect(of('planFailed')).toMatchObject([{ failure: { message: 'not yet' } }]);
    instead = { plan: [async () => Promise.reject(ApplicationFailure.nonRetryable('never', 'Broken'))] };
    expect((await run([], true)).result).toMatchObject({ type: 'Broken', message: 'never' });
  });
});
