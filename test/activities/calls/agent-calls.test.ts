// Unit tests of the usage that agents' activities report, in the SDK's mock of a worker.
import {
  ActivityCancellationDetails,
  ApplicationFailure,
  TimeoutFailure,
  TimeoutType,
  defaultFailureConverter,
  defaultPayloadConverter,
} from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import { agentActivity, compensateActivity } from '../../../src/activities/agent-activity';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { Budgets } from '../../../src/activities/budget/budgets';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { createLeaderActivities } from '../../../src/activities/election';
import { afterRefusal, readRefusal } from '../../../src/core/breaker/refusal';
import type { Envelope } from '../../../src/core/attempt/envelope';
import { failureDetails, failureInfo } from '../../../src/core/errors/failure-info';
import { CadreError } from '../../../src/core/errors/failures';
import type { ActRequest, CompensateRequest } from '../../../src/core/task/activity-payloads';
import { compensatedEvent } from '../../../src/core/event-log/step-events';
import { readHandedBack } from '../../../src/core/attempt/handed-back';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger, callAgent } from '../../../src/testing';
import { agent, step } from '../../support/agents';
import { TemporaryFolder } from '../../support/temporary-folder';
import { ONE_CALL } from '../../support/usage';
import { Heartbeat } from '../../../src/activities/attempt/heartbeat';

let folder: TemporaryFolder;
let artifacts: FileArtifactStore;

beforeEach(() => {
  folder = new TemporaryFolder();
  artifacts = new FileArtifactStore(folder.path);
});
afterEach(() => {
  jest.restoreAllMocks();
  folder.remove();
});

const one = ONE_CALL;
const two = { ...one, tokens: 24, microUsd: 6, calls: 2, inputTokens: 20, outputTokens: 4 };

/** Calls the model with `prompt`. */
const ask = (
  { calls }: AgentContext,
  prompt: string,
  run = async () => `answer to ${prompt}`,
): Promise<string> => calls.run({ kind: 'model', name: 'p/m', request: { prompt }, run, usageOf: () => one });

const ENVELOPE: Envelope = { root: 'task/run', step: 'a', kind: 'act', term: 1, version: 1 };
const REQUEST = { goal: 'a goal', instruction: '', outputs: {}, inlineMaximum: 1000 };

/** Mock of a worker that does not log expected failures. */
const worker = (
  info: ConstructorParameters<typeof MockActivityEnvironment>[0] = {},
): MockActivityEnvironment => new MockActivityEnvironment(info, { logger: new DefaultLogger('ERROR') });

/** Runs the activity. Returns its outcome or the error that it throws. */
function end(of: AnyAgent, more: Partial<ActRequest> = {}, environment = worker()): Promise<unknown> {
  const activity = agentActivity(of, { artifacts, ledger: new MemoryLedger() });
  return environment.run(activity, ENVELOPE, { ...REQUEST, ...more }).catch((error: unknown) => error);
}

const twice = agent('twice', async (_input, context) => {
  await ask(context, 'one');
  return ask(context, 'two');
});

const quiet = agent('quiet', () => 1);

test('a step returns the usage of its calls with its output', async () => {
  expect(await end(twice)).toEqual({ output: { value: 'answer to two' }, usage: [two] });
});

test('a step without calls returns no usage', async () => {
  expect(await end(quiet)).toEqual({ output: { value: 1 } });
});

test('a retry returns the usage of all attempts, with each call once', async () => {
  let fails = true;
  const flaky = agent('flaky', async (_input, context) => {
    await ask(context, 'one');
    if (fails) throw new Error('not yet');
    return ask(context, 'two');
  });
  expect(failureInfo(await end(flaky)).usage).toEqual([one]);
  fails = false;
  const again = worker({ attempt: 2 });
  expect(await end(flaky, {}, again)).toMatchObject({ usage: [two] });
});

test('a retry that fails before its first call returns the usage of earlier attempts', async () => {
  await end(twice);
  const early = agent('twice', () => Promise.reject(new Error('too early')));
  const called = { called: true };
  const failure = await end(early, {}, worker({ attempt: 2, heartbeatDetails: called }));
  expect(failureInfo(failure)).toMatchObject({ message: 'too early', usage: [two] });
  const handedBack = { attemptsUsed: 0, called: true } as const;
  expect(failureInfo(await end(early, { handedBack })).usage).toEqual([two]);
});

describe('if the store cannot be reached', () => {
  let asked: number;
  const away = async (of: AnyAgent, environment: MockActivityEnvironment): Promise<unknown> => {
    asked = 0;
    jest.spyOn(artifacts, 'recall').mockImplementation(() => {
      asked += 1;
      return Promise.reject(new CadreError('ArtifactsUnavailable', 'The store is away'));
    });
    return end(of, { handedBack: { attemptsUsed: 0 } }, environment);
  };

  test('a retry reads no records and does not fail if no attempt made calls', async () => {
    const retry = () => worker({ attempt: 2, heartbeatDetails: { checkpoint: 1 } });
    expect(await away(quiet, retry())).toEqual({ output: { value: 1 } });
    expect(asked).toBe(0);
    const failing = agent('failing', () => Promise.reject(new Error('mine')));
    expect(failureInfo(await away(failing, retry()))).toMatchObject({ message: 'mine' });
    expect(asked).toBe(0);
  });

  test('an attempt without calls succeeds, even if earlier ones made calls', async () => {
    const retry = worker({ attempt: 2, heartbeatDetails: { called: true } });
    expect(await away(quiet, retry)).toEqual({ output: { value: 1 } });
    expect(asked).toBeGreaterThan(0);
    // A local activity gets no details of earlier attempts.
    const local = worker({ attempt: 2, isLocal: true });
    expect(await away(quiet, local)).toEqual({ output: { value: 1 } });
    expect(asked).toBeGreaterThan(0);
  });
});

test('a failure contains the usage after its details, and the history reader finds it', async () => {
  const details = { reason: 'because' };
  const failing = agent('failing', async (_input, context) => {
    await ask(context, 'one');
    throw ApplicationFailure.nonRetryable('no', 'Refused', details);
  });
  const proto = defaultFailureConverter.errorToFailure(await end(failing), defaultPayloadConverter);
  const read = defaultFailureConverter.failureToError(proto, defaultPayloadConverter);
  expect(failureInfo(read)).toEqual({
    type: 'Refused',
    message: 'no',
    final: true,
    usage: [one],
    details: [details],
  });
  expect(failureDetails(read)).toEqual(details);
});

test('each heartbeat contains whether calls were made, the last call and the total usage, and keeps the checkpoint', async () => {
  const environment = worker({ heartbeatTimeoutMs: 5000 });
  const beats: unknown[] = [];
  environment.on('heartbeat', (details: unknown) => beats.push(details));
  const keeps = agent('keeps', async (_input, context) => {
    context.checkpoint('here');
    await ask(context, 'one');
  });
  await end(keeps, {}, environment);
  expect(beats).toEqual([
    { checkpoint: 'here' },
    { checkpoint: 'here', called: true },
    {
      checkpoint: 'here',
      called: true,
      recorded: expect.objectContaining({ calls: 1 }) as unknown,
      lastCall: { call: expect.stringMatching(/^000000-/) as string, usage: [one] },
    },
  ]);
});

test('a call without usage sends no additional heartbeat', async () => {
  const environment = worker({ heartbeatTimeoutMs: 600_000 });
  let beats = 0;
  environment.on('heartbeat', () => (beats += 1));
  const looks = agent('looks', async (_input, context) => {
    await ask(context, 'one');
    const before = beats;
    await context.calls.run({ kind: 'tool', name: 'look', request: {}, run: async () => 'seen' });
    return beats - before;
  });
  expect(await end(looks, {}, environment)).toMatchObject({ output: { value: 0 } });
});

describe('a model agent', () => {
  const request = { perCall: { attempts: true } } as const;
  const usual = { heartbeatTimeoutMs: 15_000 };

  /** Returns the heartbeats that were sent before a write, which follows three model calls. */
  async function listBeats(info: Parameters<typeof worker>[0], more = {}): Promise<unknown[]> {
    // Regular heartbeats would depend on the speed of the machine.
    jest.spyOn(Heartbeat.prototype as unknown as { restartTimer(): void }, 'restartTimer').mockReturnValue();
    const environment = worker(info);
    const beats: unknown[] = [];
    let beforeWrite: unknown[] = [];
    environment.on('heartbeat', (details: unknown) => beats.push(details));
    const books = agent('books', async (_input, context) => {
      for (const prompt of ['one', 'two', 'three']) await ask(context, prompt);
      const run = async () => void (beforeWrite = [...beats]);
      await context.calls.run({ kind: 'tool', name: 'book', request: {}, run });
    });
    expect(await end(books, { ...request, ...more }, environment)).toHaveProperty('output');
    return beforeWrite;
  }

  test('reports its records in one heartbeat before a write', async () => {
    expect(await listBeats(usual)).toMatchObject([{ called: true, recorded: { calls: 4 } }]);
  });

  test('reports the usage of its last attempt before each call', async () => {
    expect((await listBeats(usual, { attemptsAllowed: 1 }))[0]).toMatchObject({ lastCall: { usage: [one] } });
  });

  test('sends no more heartbeats with a long timeout', async () => {
    expect(await listBeats({ heartbeatTimeoutMs: 600_000 })).toHaveLength(1);
  });

  test('sends a heartbeat between the calls of a chat, so that a cancellation arrives', async () => {
    const workflowExecution = { workflowId: `turn-${'a'.repeat(32)}`, runId: 'run' };
    const beats = await listBeats({ ...usual, workflowExecution });
    expect(beats).toMatchObject([1, 2, 3, 4].map((calls) => ({ recorded: { calls } })));
  });

  test('reports the usage of an attempt that was killed before its first heartbeat', async () => {
    await end(twice, request, worker(usual));
    const early = agent('twice', () => Promise.reject(new Error('too early')));
    const failure = await end(early, request, worker({ ...usual, attempt: 2 }));
    expect(failureInfo(failure).usage).toEqual([two]);
  });
});

test('the last heartbeat of a timed-out step contains the usage', () => {
  const heard = { checkpoint: 1, lastCall: { call: '000000-ab', usage: [one] } };
  const failure = new TimeoutFailure(undefined, heard, TimeoutType.START_TO_CLOSE);
  expect(failureInfo(failure)).toMatchObject({ type: 'TimedOut', usage: [one] });
  expect(failureInfo(new TimeoutFailure(undefined, null, TimeoutType.HEARTBEAT)).usage).toBeUndefined();
});

test('a step that is handed back only records that there were calls', async () => {
  const environment = worker();
  const stopped = agent('stopped', async (_input, context) => {
    context.checkpoint('here');
    await ask(context, 'one');
    environment.cancel('WORKER_SHUTDOWN', new ActivityCancellationDetails({ workerShutdown: true }));
    throw new Error('stopped');
  });
  expect(await end(stopped, {}, environment)).toMatchObject({
    type: 'HandedBack',
    details: [{ attemptsUsed: 0, checkpoint: 'here', called: true }],
  });
});

test('a vote returns the usage, too', async () => {
  const voter = agent('voter', (_input, context) => ask(context, 'yes or no'));
  expect(await end(voter, { ballot: {} })).toMatchObject({ usage: [one] });
});

/** Starts a call during which the worker dies. */
async function lose(of: string, envelope = ENVELOPE): Promise<void> {
  const died = agent(of, (_input, context) =>
    context.calls.run({
      kind: 'model',
      name: 'p/m',
      request: { prompt: 'one' },
      run: () => Promise.reject(new Error('killed')),
      unpaid: () => false,
    }),
  );
  const activity = agentActivity(died, { artifacts, ledger: new MemoryLedger() });
  await worker()
    .run(activity, envelope, REQUEST)
    .catch(() => undefined);
}

const repeated = [{ type: 'callRepeated', rationale: expect.stringContaining('paid twice') as string }];

describe('a call that may have been paid twice is reported', () => {
  test('by a vote', async () => {
    await lose('voter');
    const voter = agent('voter', (_input, context) => ask(context, 'one'));
    expect(await end(voter, { ballot: {} })).toMatchObject({ decisions: { value: repeated } });
  });

  test('by a compensation', async () => {
    const undo: Envelope = { ...ENVELOPE, kind: 'undo' };
    await lose('undoing', undo);
    const undoing: AnyAgent = {
      ...agent('undoing', () => 1),
      compensate: async (_undo, context) => void (await ask(context, 'one')),
    };
    const activity = compensateActivity(undoing, { artifacts, ledger: new MemoryLedger() });
    const reason = { type: 'Error', message: '' };
    const request: CompensateRequest = { ...REQUEST, outcome: 'unknown', reason };
    const outcome = await worker().run(activity, undo, request);
    expect(outcome).toMatchObject({ decisions: { value: repeated } });
    expect(compensatedEvent({ step: 'a', agent: 'undoing' }, outcome)).toMatchObject({
      decisions: { value: repeated },
      usage: [{ calls: 2, unseen: 1 }],
    });
  });

  test('by a failure, and the history reader finds it', async () => {
    await lose('failing');
    const failing = agent('failing', async (_input, context) => {
      await ask(context, 'one');
      throw ApplicationFailure.nonRetryable('no', 'Refused', { reason: 'because' });
    });
    const proto = defaultFailureConverter.errorToFailure(await end(failing), defaultPayloadConverter);
    const read = failureInfo(defaultFailureConverter.failureToError(proto, defaultPayloadConverter));
    expect(read).toMatchObject({ type: 'Refused', repeated, usage: [{ calls: 2, unseen: 1 }] });
  });
});

describe('a call that waits for reservations of other attempts', () => {
  const short = { account: 'cadre', limit: 'calls', allowed: 1, used: 0, reserved: 1, asked: 1, later: true };
  /** Times of the reservations, in ms since the first one. */
  let asked: number[];
  /** Number of reservations that do not fit. */
  let refusals: number;
  beforeEach(() => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate'], now: 0 });
    asked = [];
    refusals = Number.POSITIVE_INFINITY;
  });
  afterEach(() => void jest.useRealTimers());
  const budgets = {
    openCharge: () => ({
      begin: () => Promise.resolve(),
      reserve: () => {
        asked.push(Date.now());
        return asked.length > refusals
          ? Promise.resolve()
          : Promise.reject(new CadreError('BudgetReached', 'no room', { details: short }));
      },
      settle: () => Promise.resolve(),
    }),
  } as unknown as Budgets;
  const narrow = agent('narrow', async (_input, context) => {
    context.checkpoint('here');
    const reserves = { tokens: 1, microUsd: 1, calls: 1 };
    const call = { kind: 'model' as const, name: 'p/m', request: 1, reserves, run: async () => 'said' };
    // The attempt ends even if the agent catches the error.
    return context.calls.run(call).catch(() => 'nothing');
  });
  const run = (
    kind: Envelope['kind'],
    more: Partial<ActRequest> = {},
    info: Parameters<typeof worker>[0] = {},
    of = narrow,
  ): Promise<unknown> => {
    const activity = agentActivity(of, { artifacts, ledger: new MemoryLedger(), budgets });
    const environment = worker({ attempt: 2, startToCloseTimeoutMs: 300_000, ...info });
    return passing(
      environment
        .run(activity, { ...ENVELOPE, kind }, { ...REQUEST, ...more })
        .catch((error: unknown) => error),
    );
  };
  /** Advances the clock until `work` ends. */
  const passing = async <Result>(work: Promise<Result>): Promise<Result> => {
    const ended: true[] = [];
    void work.finally(() => ended.push(true));
    while (ended.length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
      if (asked.length > 0) await jest.advanceTimersByTimeAsync(500);
    }
    return work;
  };

  test('asks again within its attempt, which keeps its progress', async () => {
    refusals = 3;
    let runs = 0;
    const once = agent('narrow', (input, context) => {
      runs += 1;
      return narrow.act(input, context);
    });
    expect(await run('act', {}, {}, once)).toEqual({ output: { value: 'said' } });
    expect(asked).toEqual([0, 1000, 3000, 7000]);
    expect(runs).toBe(1);
  });

  test.each([
    ['30 s', {}, [0, 1000, 3000, 7000, 12_000, 17_000, 22_000, 27_000]],
    ["a quarter of the attempt's remaining time", { startToCloseTimeoutMs: 13_000 }, [0, 1000, 3000]],
    ['no time in a local activity, which would block the workflow task', { isLocal: true }, [0]],
  ])('waits within its attempt for %s', async (_limit, info, times) => {
    const waited = times.at(-1) ?? 0;
    expect(await run('act', {}, info)).toMatchObject({ details: [{ held: waited + 30_000 }] });
    expect(asked).toEqual(times);
  });

  test('then ends its attempt, which does not count, and its step waits', async () => {
    expect(await run('act')).toMatchObject({
      type: 'Paced',
      nonRetryable: true,
      details: [
        {
          breaker: 'cadre',
          why: 'setAside',
          retryAfter: 30_000,
          attemptsUsed: 1,
          checkpoint: 'here',
          held: 57_000,
          began: true,
        },
      ],
    });
  });

  test('makes its step wait longer if it has waited before', async () => {
    const handedBack = { attemptsUsed: 0, waited: true, held: 57_000 } as const;
    expect(await run('act', { handedBack })).toMatchObject({
      details: [{ retryAfter: 60_000, held: 57_000 + 27_000 + 60_000 }],
    });
  });

  test('fails when its step has waited for 10 minutes in total, after a last request', async () => {
    const loud = agent('narrow', (_input, { calls }) =>
      calls.run({ kind: 'model', name: 'p/m', request: 1, reserves: ONE_CALL, run: async () => 'said' }),
    );
    const failed = await run('act', { handedBack: { attemptsUsed: 0, held: 600_000 } }, {}, loud);
    const { later: _later, ...final } = short;
    expect(failed).toMatchObject({ type: 'BudgetReached' });
    expect(failureDetails(failed)).toEqual(final);
    expect(asked).toEqual([0]);
  });

  test('remembers its total wait when a worker stops or another refusal comes', () => {
    const left = { attemptsUsed: 1, held: 57_000 };
    expect(readHandedBack({ ...left })).toEqual(left);
    const refusal = readRefusal({ ...left, breaker: 'b', why: 'paced', retryAfter: 1 });
    expect(afterRefusal(refusal)).toEqual({ ...left, waited: true });
  });

  test('fails in a compensation, which cannot wait', async () => {
    expect(await run('undo')).toMatchObject({ output: { value: 'nothing' } });
  });
});

test('a compensation has its own calls, and returns their usage', async () => {
  const undoing: AnyAgent = {
    ...twice,
    compensate: async (_undo, context) => void (await ask(context, 'undo')),
  };
  const activity = compensateActivity(undoing, { artifacts, ledger: new MemoryLedger() });
  await end(twice);
  const request: CompensateRequest = {
    ...REQUEST,
    outcome: 'unknown',
    reason: { type: 'Error', message: '' },
  };
  const undo: Envelope = { ...ENVELOPE, kind: 'undo' };
  expect(await worker().run(activity, undo, request)).toEqual({ usage: [one] });
});

test('the leader returns the usage of its agents, and the next leader reuses the recorded calls', async () => {
  let asked = 0;
  const planner = agent('planner', async (_input, context) => {
    await ask(context, 'a plan', async () => `plan ${++asked}`);
    return { steps: [step('a', 'echo')] };
  });
  const make = () =>
    createLeaderActivities({
      cadre: 'cadre',
      agents: [planner, agent('echo', (input) => input)],
      artifacts,
      queueStatus: async () => ({ pollers: 1 }),
      term: () => ({ term: 7, held: () => true, over: new AbortController().signal }),
    });
  const envelope: Envelope = { ...ENVELOPE, step: 'plan', kind: 'plan' };
  for (const { plan } of [make(), make()]) {
    const outcome = await worker().run(plan, envelope, { goal: 'a goal' });
    expect(outcome).toMatchObject({ by: 'planner', usage: [one] });
  }
  expect(asked).toBe(1);
});

describe('a fallback of the leader', () => {
  /** Requests to the accounts of each agent. */
  let charged: string[];
  /** Answers of each agent's accounts. Default: the cost fits. */
  let answers: Record<string, Promise<never>>;
  const budgets = {
    openCharge: ({ name }: AnyAgent) => ({
      begin: () => Promise.resolve(),
      reserve: async () => {
        charged.push(name);
        await answers[name];
      },
      settle: () => Promise.resolve(),
    }),
  } as unknown as Budgets;
  beforeEach(() => (answers = {}));
  const reserves = { tokens: 1, microUsd: 1, calls: 1 };
  const call = (prompt: string, run: () => Promise<string>) => ({
    kind: 'model' as const,
    name: 'p/m',
    request: { prompt },
    reserves,
    run,
    usageOf: () => one,
  });
  const refuses = agent(
    'planner',
    async (_input, context) => {
      await context.calls.run(call('a plan', async () => 'said'));
      throw new CadreError('ModelRefused', 'no');
    },
    { policy: { breaker: { key: 'a model' }, onOpen: { fallback: 'other-planner' } } },
  );
  const envelope: Envelope = { ...ENVELOPE, step: 'plan', kind: 'plan' };
  const plan = (agents: AnyAgent[], more: object = {}): Promise<unknown> => {
    charged = [];
    const activities = createLeaderActivities({
      cadre: 'cadre',
      agents: [...agents, agent('echo', (input) => input)],
      artifacts,
      budgets,
      queueStatus: async () => ({ pollers: 1 }),
      term: () => ({ term: 7, held: () => true, over: new AbortController().signal }),
    });
    return worker()
      .run(activities.plan, envelope, { goal: 'a goal', ...more })
      .catch((error: unknown) => error);
  };

  test('pays for its own calls', async () => {
    const other = agent('other-planner', async (_input, context) => {
      await context.calls.run(call('a plan of the other', async () => 'said'));
      return { steps: [step('a', 'echo')] };
    });
    expect(await plan([refuses, other])).toMatchObject({ by: 'other-planner', usage: [two] });
    expect(charged).toEqual(['planner', 'other-planner']);
  });

  test('waits for other reservations like the planner, and a little longer each time', async () => {
    const other = agent('other-planner', (_input, context) =>
      context.calls.run(call('it', async () => 'said')),
    );
    const details = {
      account: 'agent.other-planner',
      limit: 'calls',
      allowed: 1,
      used: 0,
      reserved: 1,
      asked: 1,
    };
    const reached = new CadreError('BudgetReached', 'no room', { details: { ...details, later: true } });
    answers = { 'other-planner': Promise.reject(reached) };
    answers['other-planner']?.catch(() => undefined);
    const refusal = { breaker: 'agent.other-planner', why: 'setAside' };
    expect(await plan([refuses, other])).toMatchObject({
      type: 'Paced',
      details: [{ ...refusal, retryAfter: 30_000 }, { usage: [one] }],
    });
    expect(await plan([refuses, other], { waited: true, held: 30_000 })).toMatchObject({
      details: [{ ...refusal, retryAfter: 60_000, held: 90_000 }, { usage: [one] }],
    });
  });

  test('that makes no calls returns the usage of the planner', async () => {
    const other = agent('other-planner', () => ({ steps: [step('a', 'echo')] }));
    await plan([refuses, other]);
    const down = agent('planner', () => Promise.reject(new CadreError('ModelRefused', 'no')), {
      policy: { breaker: { key: 'a model' }, onOpen: { fallback: 'other-planner' } },
    });
    expect(await plan([down, other])).toMatchObject({ by: 'other-planner', usage: [one] });
  });
});

describe('callAgent', () => {
  test('returns the usage, and each call of it has its own records', async () => {
    let asked = 0;
    const counts = agent('counts', (_input, context) => ask(context, 'one', async () => String(++asked)));
    expect((await callAgent(counts, undefined)).usage).toEqual([one]);
    await callAgent(counts, undefined);
    expect(asked).toBe(2);
  });

  test('counts calls that share a store as attempts of the same step', async () => {
    let asked = 0;
    const counts = agent('counts', (_input, context) => ask(context, 'one', async () => String(++asked)));
    await callAgent(counts, undefined, { artifacts });
    expect((await callAgent(counts, undefined, { artifacts, attempt: 2 })).output).toBe('1');
  });
});
