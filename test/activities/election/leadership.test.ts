// Unit tests of the leader's activities, in the SDK's mock of a worker.
import { ApplicationFailure } from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { z } from 'zod';
import { person } from '../../../src/activities/questions/person';
import { type AnyAgent, defineAgent } from '../../../src/activities/define-agent';
import { type LeaderTerm, createLeaderActivities } from '../../../src/activities/election';
import type { LeaderDependencies } from '../../../src/activities/election/leader-activity';
import type { Envelope } from '../../../src/core/attempt/envelope';
import { CadreError } from '../../../src/core/errors/failures';
import type { ArbitrateRequest, AssignRequest } from '../../../src/core/election/leader-requests';
import type { LeaderWork } from '../../../src/core/naming/names';
import type { Plan } from '../../../src/core/task/plan';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { agent, step } from '../../support/agents';
import { TemporaryFolder } from '../../support/temporary-folder';
import { Budgets } from '../../../src/activities/budget/budgets';
import { defineTeam } from '../../../src/activities/team/define-team';

const TERM = 7;
const ONE_CALL = { tokens: 1, microUsd: 0, calls: 1 };
const folder = new TemporaryFolder();
const artifacts = new FileArtifactStore(folder.path);

afterAll(() => folder.remove());

const leading = (more: Partial<LeaderTerm> = {}): LeaderTerm => ({
  term: TERM,
  held: () => true,
  over: new AbortController().signal,
  ...more,
});

interface Desk {
  readonly agents?: readonly AnyAgent[];
  readonly lead?: LeaderTerm | undefined;
  /** Term that the task has seen. */
  readonly seen?: number;
  readonly backlogs?: Readonly<Record<string, { pollers: number; backlog?: number }>>;
  readonly environment?: MockActivityEnvironment;
  readonly breakers?: LeaderDependencies['breakers'];
  readonly budgets?: Budgets;
}

/** Runs the activity. Returns its outcome or the error that it throws. */
async function end(work: LeaderWork, request: object, desk: Desk = {}): Promise<unknown> {
  const { agents = [], seen = 0, backlogs = {}, environment = new MockActivityEnvironment() } = desk;
  const lead = 'lead' in desk ? desk.lead : leading();
  const activities = createLeaderActivities({
    cadre: 'cadre',
    agents,
    artifacts,
    queueStatus: async (queue) => backlogs[queue] ?? {},
    term: () => lead,
    breakers: desk.breakers,
    budgets: desk.budgets,
  });
  const envelope: Envelope = { root: 'task-1/run-1', step: work, kind: work, term: seen, version: 1 };
  const activity = activities[work] as (of: Envelope, request: object) => Promise<unknown>;
  return environment.run(activity, envelope, { goal: 'a goal', ...request }).catch((error: unknown) => error);
}

const handedBack = { type: 'HandedBack', nonRetryable: true, details: [{ attemptsUsed: 0 }] };
const plan = { steps: [step('a', 'echo')] };
const echo = agent('echo', (input) => input);

describe('a leader', () => {
  test('returns its term with its result', async () => {
    expect(await end('plan', { plan }, { agents: [echo], seen: TERM })).toMatchObject({
      plan,
      by: 'caller',
      term: TERM,
    });
  });

  test.each([
    ['does not lead any more', { lead: undefined }],
    ['does not hold its term any more', { lead: leading({ held: () => false }) }],
    ['leads in a lower term than the task has seen', { seen: TERM + 1 }],
  ])('that %s hands the work back, and asks no agent', async (_what, desk) => {
    let asked = 0;
    const planner = agent('planner', () => {
      asked += 1;
      return plan;
    });
    expect(await end('plan', {}, { agents: [planner, echo], ...desk })).toMatchObject(handedBack);
    expect(asked).toBe(0);
  });

  test('that sees a higher term than its own reports that term, and no other', async () => {
    const higher: number[] = [];
    const lead = leading({ surpassed: (term) => void higher.push(term) });
    for (const seen of [TERM - 1, TERM, TERM + 5])
      await end('plan', { plan }, { agents: [echo], lead, seen });
    expect(higher).toEqual([TERM + 5]);
  });

  test('whose budget does not answer during the grace hands the work back', async () => {
    const budgets = new Budgets(() => {
      jest.advanceTimersByTime(30_000);
      return new Promise(() => undefined);
    }, ONE_CALL);
    budgets.beginStop(() => Promise.resolve());
    const call = { kind: 'model', name: 'model', request: 'unanswered', reserves: ONE_CALL } as const;
    const planner = agent('planner', (_input, { calls }) => {
      jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask', 'performance'] });
      return calls.run({ ...call, run: () => Promise.resolve(plan) }).finally(() => jest.useRealTimers());
    });
    const failure = (await end('plan', {}, { agents: [planner, echo], budgets })) as ApplicationFailure;
    expect([failure.type, failure.details?.[0]]).toMatchObject(['HandedBack', { attemptsUsed: 0 }]);
  });

  test('that was paused beyond its lease while it planned hands the work back', async () => {
    let held = true;
    const planner = agent('planner', () => {
      held = false;
      return plan;
    });
    const lead = leading({ held: () => held });
    expect(await end('plan', {}, { agents: [planner, echo], lead })).toMatchObject(handedBack);
  });

  test("whose term ends hands the work back at once, and aborts its agent's signal", async () => {
    const over = new AbortController();
    let heard = false;
    const planner = agent('planner', (_input, { signal }) => {
      signal.addEventListener('abort', () => (heard = true));
      over.abort();
      return new Promise(() => undefined);
    });
    const lead = leading({ over: over.signal });
    expect(await end('plan', {}, { agents: [planner, echo], lead })).toMatchObject(handedBack);
    expect(heard).toBe(true);
  });

  test('whose agent fails as the term ends reports no failure', async () => {
    const over = new AbortController();
    const planner = agent('planner', () => {
      over.abort();
      throw ApplicationFailure.nonRetryable('no', 'Broken');
    });
    expect(await end('plan', {}, { agents: [planner], lead: leading({ over: over.signal }) })).toMatchObject(
      handedBack,
    );
  });

  test('ends as cancelled when the task cancels it, even if its agent ignores that', async () => {
    const environment = new MockActivityEnvironment();
    const planner = agent('planner', () => {
      environment.cancel('CANCELLED');
      return new Promise(() => undefined);
    });
    const error = await end('plan', {}, { agents: [planner], environment });
    expect(error).toMatchObject({ name: 'CancelledFailure' });
  });

  test('runs its agents in its own term, not in the one that the task has seen', async () => {
    const planner = agent('planner', (_input, { term, decide }) => {
      decide({ type: 'planned', rationale: `in term ${term}` });
      return plan;
    });
    expect(await end('plan', {}, { agents: [planner, echo], seen: 3 })).toMatchObject({
      term: TERM,
      decisions: { value: [{ type: 'planned', rationale: `in term ${TERM}` }] },
    });
  });
});

describe('planning', () => {
  test('without a plan or a planner gives the goal to the only agent', async () => {
    const goal = 'count the words';
    const stepFor = async (input: StandardSchemaV1, goalOnly = true): Promise<unknown> => {
      const counter = defineAgent({
        name: 'counter',
        description: 'Counts',
        input,
        output: z.null(),
        act: () => null,
      });
      const outcome = (await end('plan', { goal }, { agents: [counter, person] })) as { plan?: Plan };
      return goalOnly ? outcome.plan?.steps : outcome;
    };
    const first = { id: 'counter', agent: 'counter', instruction: goal };
    expect(await stepFor(z.unknown())).toEqual([first]);
    expect(await stepFor(z.object({ goal: z.string(), depth: z.number().default(1) }))).toEqual([first]);
    expect(await stepFor(z.string())).toEqual([{ ...first, input: goal }]);
    expect(await stepFor(z.object({ question: z.string() }))).toEqual([
      { ...first, input: { question: goal } },
    ]);
    expect(await stepFor(z.object({ file: z.string(), line: z.number() }), false)).toMatchObject({
      type: 'PlanMissing',
      nonRetryable: true,
      message: 'The agent "counter" needs more input than a goal: file, line',
    });
  });

  test('without a plan or a planner fails for good if there are several agents', async () => {
    expect(await end('plan', {}, { agents: [echo, agent('other', () => 1)] })).toMatchObject({
      type: 'PlanMissing',
      nonRetryable: true,
      message: 'There is no plan and no planner for this goal (agents: echo, other)',
    });
  });

  describe('the plan shares knowledge', () => {
    const planning = (output: object): AnyAgent => agent('planner', () => output);
    const inTeam = (...agents: AnyAgent[]): readonly AnyAgent[] => defineTeam({ agents }).agents;
    const failing = agent('planner', () => Promise.reject(ApplicationFailure.nonRetryable('down')), {
      policy: { breaker: {}, onOpen: { fallback: 'deputy' } },
    });

    test.each<[string, readonly AnyAgent[], object, boolean | undefined]>([
      ['if the planner of a team has made it', inTeam(planning(plan), echo), {}, true],
      [
        'if its fallback has made it',
        inTeam(
          failing,
          agent('deputy', () => plan),
          echo,
        ),
        { last: true },
        true,
      ],
      ['if the only agent of a team gets the goal', inTeam(echo), {}, true],
      ['unless the planner refuses', inTeam(planning({ ...plan, sharesKnowledge: false }), echo), {}, false],
      ['unless the caller has given it', inTeam(planning(plan), echo), { plan }, undefined],
    ])('%s', async (_case, agents, request, expected) => {
      const outcome = (await end('plan', request, { agents })) as { plan: Plan };
      expect(outcome.plan.sharesKnowledge).toBe(expected);
    });
  });

  test('returns the policies of every agent and voter, each once', async () => {
    const voters = { id: 'v', instruction: 'vote', vote: { agents: ['yes', 'no', 'yes'] } };
    const agents = [echo, agent('yes', () => 1), agent('no', () => 0), agent('other', () => 0)];
    const outcome = await end('plan', { plan: { steps: [...plan.steps, voters] } }, { agents });
    expect(Object.keys((outcome as { policies: object }).policies).sort()).toEqual(['echo', 'no', 'yes']);
  });

  test.each(['planner', 'assigner', 'arbiter', 'aggregator'])(
    'gives no step and no ballot to the leader\'s "%s"',
    async (name) => {
      const agents = [echo, agent(name, () => plan)];
      const vote = { id: 'v', instruction: 'vote', vote: { agents: ['echo', name] } };
      expect(await end('plan', { plan: { steps: [step('a', name)] } }, { agents })).toMatchObject({
        type: 'AgentUnknown',
      });
      expect(await end('plan', { plan: { steps: [vote] } }, { agents })).toMatchObject({
        type: 'AgentUnknown',
      });
    },
  );

  test('shows the planner the agents, their pools and how busy they are', async () => {
    let roster: unknown;
    const planner = agent('planner', (input) => {
      ({ roster } = input as { roster: unknown });
      return plan;
    });
    const pooled = agent('pooled', () => 1, { pool: 'big', skills: ['read'] });
    const backlogs = { cadre: { pollers: 2, backlog: 5 }, 'cadre.pool.big': { pollers: 0 } };
    await end('plan', {}, { agents: [planner, echo, pooled], backlogs });
    expect(roster).toMatchObject({
      agents: [
        { name: 'echo', queue: { name: 'cadre', pollers: 2, backlog: 5 } },
        { name: 'pooled', skills: ['read'], pool: 'big', queue: { name: 'cadre.pool.big', pollers: 0 } },
      ],
    });
  });
});

describe("a leader's agent with a fallback", () => {
  const failing = (error: unknown): AnyAgent =>
    agent(
      'planner',
      () => {
        throw error;
      },
      { policy: { breaker: { key: 'a model' }, onOpen: { fallback: 'plain-planner' } } },
    );
  const plain = agent('plain-planner', () => plan);
  const planned = (error: unknown, more: object = {}, desk: Desk = {}): Promise<unknown> =>
    end('plan', more, { agents: [failing(error), plain, echo], ...desk });
  const refusing = (why: string): LeaderDependencies['breakers'] =>
    ({
      notClosed: () => Promise.resolve([]),
      findGuard: ({ name }: AnyAgent) =>
        name === 'planner'
          ? {
              key: 'a model',
              fails: false,
              breaker: { hasFailed: () => false, admit: () => ({ kind: 'refused', why, retryAfter: 9 }) },
            }
          : undefined,
    }) as never;

  test('that fails for good is replaced by it, and the decision gives the reason', async () => {
    expect(await planned(new CadreError('ModelOutputInvalid', 'no plan'))).toMatchObject({
      plan,
      by: 'plain-planner',
      decisions: {
        value: [
          {
            type: 'fellBack',
            rationale: 'plain-planner instead of planner: no plan',
            evidence: { type: 'ModelOutputInvalid' },
          },
        ],
      },
    });
  });

  test('that can be retried is asked again, and replaced after its last attempt', async () => {
    expect(await planned(new Error('busy'))).toMatchObject({ message: 'busy', nonRetryable: false });
    expect(await planned(new Error('busy'), { last: true })).toMatchObject({ by: 'plain-planner' });
  });

  test('is not replaced if its budget is used up', async () => {
    const failure = new CadreError('BudgetReached', 'no tokens left');
    expect(await planned(failure, { last: true })).toMatchObject({ type: 'BudgetReached' });
  });

  test('fails with its own error if the fallback fails, too', async () => {
    const broken = agent('plain-planner', () => {
      throw new Error('neither');
    });
    const failure = new CadreError('ModelRefused', 'no such model');
    expect(await end('plan', {}, { agents: [failing(failure), broken] })).toMatchObject({
      type: 'ModelRefused',
      nonRetryable: true,
    });
  });

  test.each(['open', 'halfOpen', 'isolated'])('is replaced while its breaker is %s', async (why) => {
    expect(await planned(new Error('not called'), {}, { breakers: refusing(why) })).toMatchObject({
      by: 'plain-planner',
      decisions: { value: [{ type: 'fellBack', evidence: { type: 'BreakerOpen' } }] },
    });
  });

  test.each([
    ['paced', 'Paced'],
    ['failing', 'BreakerOpen'],
  ])('waits if its breaker reports %s', async (why, type) => {
    expect(await planned(new Error('not called'), {}, { breakers: refusing(why) })).toMatchObject({ type });
  });

  test('keeps the fallback to itself: no plan may name it', async () => {
    const agents = [failing(new Error('not called')), plain, echo];
    expect(await end('plan', { plan: { steps: [step('a', 'plain-planner')] } }, { agents })).toMatchObject({
      type: 'AgentUnknown',
    });
  });
});

describe('reassigning a step', () => {
  const request = (...tried: string[]): Omit<AssignRequest, 'goal'> => ({
    step: { id: 'a', instruction: 'do a' },
    tried,
    failure: { type: 'Broken', message: 'no' },
  });
  const skilled = (name: string, skills: string[], pool?: string): AnyAgent =>
    agent(name, () => 1, { skills, ...(pool === undefined ? {} : { pool }) });
  const team = [
    skilled('first', ['count', 'add']),
    skilled('one-shared', ['count']),
    skilled('both-shared', ['add', 'count', 'swim']),
    skilled('none-shared', ['swim']),
  ];
  const named = async (desk: Desk, ...tried: string[]) =>
    (await end('assign', request(...tried), desk)) as Record<string, unknown>;

  test('prefers the agent with the most shared skills, and never one that has tried', async () => {
    expect(await named({ agents: team }, 'first')).toMatchObject({
      agent: 'both-shared',
      by: 'leader',
      term: TERM,
      reason: 'shares add, count with first',
    });
    // The skills of all agents that tried the step count.
    expect(await named({ agents: team }, 'first', 'both-shared')).toMatchObject({ agent: 'one-shared' });
  });

  test('replaces a removed agent by the skills that it had when the task was planned', async () => {
    expect(await end('assign', { ...request('renamed'), skills: ['swim'] }, { agents: team })).toMatchObject({
      agent: 'both-shared',
    });
    expect(await named({ agents: team }, 'renamed')).not.toHaveProperty('agent');
  });

  test('prefers among equals the agent with workers, and then the shorter queue', async () => {
    const agents = [
      skilled('first', ['count']),
      skilled('away', ['count'], 'away'),
      skilled('busy', ['count'], 'busy'),
      skilled('idle', ['count'], 'idle'),
    ];
    const backlogs = {
      'cadre.pool.away': { pollers: 0 },
      'cadre.pool.busy': { pollers: 1, backlog: 9 },
      'cadre.pool.idle': { pollers: 1, backlog: 1 },
    };
    expect(await named({ agents, backlogs }, 'first')).toMatchObject({ agent: 'idle' });
    expect(await named({ agents, backlogs }, 'first', 'idle')).toMatchObject({ agent: 'busy' });
    expect(await named({ agents, backlogs }, 'first', 'idle', 'busy')).toMatchObject({ agent: 'away' });
  });

  test.each([['first'], ['a stranger']])('finds no agent if none shares a skill with %s', async (name) => {
    const agents = [skilled('first', ['dive']), skilled('other', ['swim']), skilled('plain', [])];
    const outcome = await named({ agents }, name);
    expect(outcome).toEqual({ by: 'leader', reason: `no other agent has a skill of ${name}`, term: TERM });
  });

  test.each([
    [
      { agent: 'echo', reason: 'why not' },
      { agent: 'echo', by: 'assigner', reason: 'why not' },
    ],
    [{ agent: 'echo' }, { agent: 'echo', reason: 'the assigner gave no reason' }],
    [
      { agent: null, reason: 'nobody can' },
      { by: 'assigner', reason: 'nobody can' },
    ],
    [{}, { by: 'assigner', reason: 'the assigner gave no reason' }],
    [{ agent: 'nobody' }, { type: 'AgentOutputInvalid', nonRetryable: true }],
    [{ agent: 'assigner' }, { type: 'AgentOutputInvalid' }],
    [{ agent: 7 }, { type: 'AgentOutputInvalid' }],
  ])('by an assigner that returns %j gives %j', async (output, expected) => {
    const outcome = await named({ agents: [echo, agent('assigner', () => output)] }, 'first');
    expect(outcome).toMatchObject(expected);
    expect('policy' in outcome).toBe('agent' in expected);
  });
});

describe('deciding a vote', () => {
  const request = (
    choices: readonly unknown[] | undefined,
    ...given: unknown[]
  ): Omit<ArbitrateRequest, 'goal'> => ({
    instruction: 'vote',
    ballots: given.map((choice, index) => ({ voter: index + 1, agent: 'x', choice })),
    ...(choices === undefined ? {} : { choices }),
    why: 'noQuorum',
  });

  test.each([
    [['b', 'a', 'a'], 'a', 'most ballots: 2 ballots'],
    [['b'], 'b', 'most ballots: 1 ballot'],
  ])('with the ballots %j chooses %j', async (given, choice, reason) => {
    expect(await end('arbitrate', request(undefined, ...given))).toEqual({
      choice,
      by: 'leader',
      isTrusted: true,
      reason,
      term: TERM,
    });
  });

  test.each([
    ['the default time limit has cut off four of five', ['a'], { voters: 5 }, false],
    ['the program has set that time limit', ['a'], { voters: 5, timeLimit: 1000 }, true],
    ['that vote requires its quorum', ['a'], { voters: 5, timeLimit: 1000, requireQuorum: true }, false],
    ['the missing ballot could make a tie', ['a', 'a', 'b'], { voters: 4 }, false],
    ['the missing ballot could not make a tie', ['a', 'a', 'a', 'b'], { voters: 5 }, true],
    [
      'the program has set the limit, and the vote is a tie',
      ['a', 'b'],
      { voters: 5, timeLimit: 1000 },
      false,
    ],
    ['the vote names its quorum', ['a', 'a', 'b'], { voters: 3, quorum: 'unanimous' }, false],
    ['the missing ballots could elect a new choice', ['a', 'a'], { voters: 5 }, false],
  ])('after its time, if %s', async (_situation, given, rule, decides) => {
    const ended = await end('arbitrate', { ...request(undefined, ...given), why: 'timeLimit', rule });
    expect(ended).toMatchObject(decides ? { choice: 'a' } : { type: 'VoteUndecided', nonRetryable: true });
  });

  test('that requires its quorum fails without asking the arbiter', async () => {
    const agents = [agent('arbiter', () => ({ choice: 'a' }))];
    const required = { ...request(undefined, 'a'), rule: { voters: 3, requireQuorum: true } };
    expect(await end('arbitrate', required, { agents })).toMatchObject({ type: 'VoteUndecided' });
  });

  test('with no ballots fails for good, unless an arbiter decides', async () => {
    expect(await end('arbitrate', request(undefined))).toMatchObject({
      type: 'VoteUndecided',
      nonRetryable: true,
      message: 'No voter returned a valid answer (noQuorum)',
    });
    const agents = [agent('arbiter', () => ({ choice: 'c' }))];
    expect(await end('arbitrate', request(undefined), { agents })).toMatchObject({
      choice: 'c',
      by: 'arbiter',
    });
  });

  test.each([
    [
      { choice: 'a', reason: 'so' },
      { choice: 'a', by: 'arbiter', reason: 'so', term: TERM },
    ],
    [{ choice: 'a' }, { reason: 'the arbiter gave no reason' }],
    [{ choice: 'c' }, { type: 'AgentOutputInvalid' }],
    ['a', { type: 'AgentOutputInvalid', message: 'Expected the arbiter to return { choice }, got "a"' }],
    [
      undefined,
      { type: 'AgentOutputInvalid', message: 'Expected the arbiter to return { choice }, got nothing' },
    ],
  ])('by an arbiter that returns %j gives %j', async (output, expected) => {
    const agents = [agent('arbiter', () => output)];
    expect(await end('arbitrate', request(['a', 'b'], 'b'), { agents })).toMatchObject(expected);
  });
});

describe('making the result', () => {
  test('returns the outputs unchanged if there is no aggregator', async () => {
    expect(await end('aggregate', { outputs: { a: { value: 1 } } })).toEqual({ by: 'leader', term: TERM });
  });

  test('passes the values of outputs to the aggregator, and stores a large result', async () => {
    const kept = await artifacts.put(Buffer.from(JSON.stringify('kept')));
    let seen: unknown;
    const aggregator = agent('aggregator', (input) => {
      seen = input;
      return 'x'.repeat(100_000);
    });
    const outcome = await end(
      'aggregate',
      { outputs: { a: { value: 1 }, b: kept } },
      { agents: [aggregator] },
    );
    expect(seen).toEqual({ goal: 'a goal', outputs: { a: 1, b: 'kept' } });
    expect(JSON.stringify(outcome).length).toBeLessThan(500);
    expect(outcome).toMatchObject({ by: 'aggregator', outputs: { aggregate: { bytes: 100_002 } } });
  });

  test('turns a missing answer of the aggregator into null', async () => {
    const outcome = await end(
      'aggregate',
      { outputs: {} },
      { agents: [agent('aggregator', () => undefined)] },
    );
    expect(outcome).toMatchObject({ outputs: { aggregate: { value: null } } });
  });
});
