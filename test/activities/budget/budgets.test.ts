// Unit tests of a worker's budgets: the order in which accounts are asked, and accounts that do not answer.
import { Budgets } from '../../../src/activities/budget/budgets';
import {
  type AccountExchange,
  type AccountOperation,
  type AccountReply,
  type AccountState,
  exchange,
  newAccount,
} from '../../../src/core/budget/account';
import {
  CADRE_ACCOUNT,
  type DailyBudget,
  type Spending,
  taskAccount,
  taskBudget,
} from '../../../src/core/budget/budget';
import type { Envelope } from '../../../src/core/attempt/envelope';
import { readExchange } from '../../../src/core/budget/start';
import { CadreError } from '../../../src/core/errors/failures';
import { HandBack } from '../../../src/activities/attempt/hand-back';
import type { AttemptBasis } from '../../../src/activities/attempt/attempt-basis';
import { type HandedBack, readHandedBack } from '../../../src/core/attempt/handed-back';
import { readRefusal } from '../../../src/core/breaker/refusal';
import { isUnansweredInStop } from '../../../src/activities/budget/answer-in-time';

const T = Date.UTC(2026, 0, 31, 12);
const ASKED = { tokens: 10, microUsd: 5, calls: 1 };

/** Accounts in memory, and the messages to them, in order. */
class Accounts {
  readonly states = new Map<string, AccountState>();
  readonly told: { account: string; message: AccountExchange }[] = [];
  /** Number of messages that take effect but are not answered. */
  lost = 0;
  /** Promises that accounts await before they handle a message. */
  readonly held = new Map<string, Promise<void>>();

  readonly tell = async (account: string, message: AccountExchange): Promise<AccountReply> => {
    this.told.push({ account, message });
    await this.held.get(account);
    const read = readExchange(message);
    const [state, reply] = exchange(this.states.get(account) ?? newAccount(account), read, T);
    this.states.set(account, state);
    await Promise.resolve();
    if (this.lost > 0) {
      this.lost -= 1;
      throw new Error('no answer');
    }
    return reply;
  };

  get operations(): [string, AccountOperation['do']][] {
    return this.told.flatMap(({ account, message }) =>
      message.operations.map((one): [string, AccountOperation['do']] => [account, one.do]),
    );
  }
}

let accounts: Accounts;
beforeEach(() => (accounts = new Accounts()));

const { signal } = new AbortController();
function envelope(budget: Spending | undefined, kind: Envelope['kind'] = 'act'): Envelope {
  return {
    root: 'root',
    step: 'one',
    kind,
    term: 1,
    version: 1,
    ...(budget === undefined ? {} : { budget }),
  };
}
const TASK = taskAccount('root');
const PARENT = taskAccount('parent');
const inTask = taskBudget('root', T, {
  budget: { tokens: 100, steps: 1 },
  parent: { lines: [{ account: PARENT, limits: { tokens: 100 }, revision: 0 }] },
}) as Spending;

function budgetsOf(cadre?: DailyBudget, waits: number[] = []): Budgets {
  let turn = 0;
  return new Budgets(accounts.tell, cadre, {
    worker: 'worker',
    turn: () => (turn += 1),
    wait: (milliseconds) => {
      waits.push(milliseconds);
      return Promise.resolve();
    },
  });
}

test('without a limit, no account is asked', () => {
  expect(budgetsOf().openCharge({ name: 'writer' }, envelope(undefined), signal)).toBeUndefined();
  expect(
    budgetsOf({}).openCharge({ name: 'writer', budget: {} }, envelope({ lines: [] }), signal),
  ).toBeUndefined();
});

test('the accounts are asked in order: the task, its parents, the agent, the team', async () => {
  const agent = { name: 'writer', budget: { calls: 5 } };
  const charge = budgetsOf({ money: 1 }).openCharge(agent, envelope(inTask), signal);
  await charge?.reserve('0.1', ASKED);
  expect(accounts.operations).toEqual(
    [TASK, PARENT, 'agent.writer', 'cadre'].map((account) => [account, 'reserve']),
  );
  await charge?.settle('0.1', { ...ASKED, tokens: 4 });
  for (const account of [TASK, PARENT, 'agent.writer', 'cadre']) {
    expect(accounts.states.get(account)).toMatchObject({ used: { tokens: 4 }, reserved: { tokens: 0 } });
  }
});

test('if one account refuses, earlier reservations are released and later accounts are not asked', async () => {
  const agent = { name: 'writer', budget: { calls: 0 } };
  const budgets = budgetsOf({ money: 1 });
  await expect(
    budgets.openCharge(agent, envelope(inTask), signal)?.reserve('0.1', ASKED),
  ).rejects.toMatchObject({
    type: 'BudgetReached',
    details: { account: 'agent.writer', limit: 'calls', allowed: 0, used: 0, reserved: 0, asked: 1 },
  });
  await budgets.settled();
  for (const account of [TASK, PARENT]) {
    expect(accounts.states.get(account)).toMatchObject({ used: { tokens: 0 }, reserved: { tokens: 0 } });
  }
  expect(accounts.states.has('cadre')).toBe(false);
});

test('a step that a later account refuses stays counted, because another attempt of it may have started', async () => {
  const parent = { lines: [{ account: PARENT, limits: { steps: 0 }, revision: 0 }] };
  const both = taskBudget('root', T, { budget: { steps: 1 }, parent });
  const budgets = budgetsOf();
  const charge = budgets.openCharge({ name: 'writer' }, envelope(both), signal);
  await expect(charge?.begin()).rejects.toMatchObject({ details: { account: PARENT, limit: 'steps' } });
  await budgets.settled();
  expect(accounts.states.get(TASK)?.reserved.steps).toBe(1);
});

test.each([
  ['not whole', { ...ASKED, tokens: 1.5 }],
  ['below 0', { ...ASKED, microUsd: -1 }],
])('a refusal that is %s fails only the call of that agent', async (_what, amount) => {
  const budgets = budgetsOf({ tokens: 100 });
  const [bad, good] = ['bad', 'good'].map((name) =>
    budgets.openCharge({ name }, envelope(undefined), signal),
  );
  const asked = bad?.reserve('0.1', amount);
  await Promise.all([
    expect(asked).rejects.toMatchObject({ type: 'InputInvalid' }),
    expect(good?.reserve('0.1', ASKED)).resolves.toBeUndefined(),
  ]);
  await Promise.all([bad?.settle('0.1', amount), good?.settle('0.1', ASKED)]);
  expect(accounts.states.get('cadre')).toMatchObject({ used: { tokens: 10 }, reserved: { tokens: 0 } });
});

test('reservations that an account makes after the end of the attempt are released in all accounts', async () => {
  const stop = new AbortController();
  let answer = (): void => undefined;
  accounts.held.set('cadre', new Promise((resolve) => (answer = resolve)));
  const budgets = budgetsOf({ tokens: 100 });
  const charge = budgets.openCharge({ name: 'writer' }, envelope(inTask), stop.signal);
  const asked = charge?.reserve('0.1', ASKED).catch((error: unknown) => error);
  while (!accounts.told.some(({ account }) => account === 'cadre')) await Promise.resolve();
  stop.abort(new Error('cancelled'));
  expect(await asked).toMatchObject({ message: 'cancelled' });
  answer();
  await budgets.settled();
  for (const account of [TASK, PARENT, 'cadre']) {
    expect(accounts.states.get(account)).toMatchObject({ used: { tokens: 0 }, reserved: { tokens: 0 } });
  }
});

test('a compensation is charged only to the agent and the team', async () => {
  const agent = { name: 'writer', budget: { calls: 5 } };
  const charge = budgetsOf().openCharge(agent, envelope(inTask, 'undo'), signal);
  await charge?.begin();
  await charge?.reserve('0.1', ASKED);
  expect(accounts.operations).toEqual([['agent.writer', 'reserve']]);
});

test('a step counts once over all attempts if steps are limited', async () => {
  const budgets = budgetsOf();
  for (let attempt = 1; attempt <= 3; attempt += 1) {
    await budgets.openCharge({ name: 'writer' }, envelope(inTask), signal)?.begin();
  }
  expect(accounts.states.get(TASK)?.reserved.steps).toBe(1);
  expect(accounts.states.has(PARENT)).toBe(false);
  const other = budgets.openCharge({ name: 'writer' }, { ...envelope(inTask), step: 'two' }, signal);
  await expect(other?.begin()).rejects.toMatchObject({ type: 'BudgetReached', details: { limit: 'steps' } });
});

test('a model without a price is not called if money is limited', async () => {
  const unpriced = { ...ASKED, unpriced: true } as const;
  const limited = budgetsOf({ money: 1 }).openCharge({ name: 'writer' }, envelope(undefined), signal);
  await expect(limited?.reserve('0.1', unpriced, 'own/model')).rejects.toMatchObject({
    type: 'PriceUnknown',
    message: `The budget ${CADRE_ACCOUNT} limits money, but the price of own/model is unknown (agent "writer")`,
  });
  expect(accounts.told).toEqual([]);
  const free = budgetsOf({ calls: 1 }).openCharge({ name: 'writer' }, envelope(undefined), signal);
  await expect(free?.reserve('0.1', unpriced)).resolves.toBeUndefined();
});

test('an unanswered message is repeated unchanged, with growing waits, and counts once', async () => {
  const waits: number[] = [];
  accounts.lost = 3;
  const charge = budgetsOf({ tokens: 15 }, waits).openCharge({ name: 'writer' }, envelope(undefined), signal);
  await charge?.reserve('0.1', ASKED);
  expect(waits).toEqual([50, 100, 200]);
  const [first, ...others] = accounts.told;
  expect(others).toEqual([first, first, first]);
  expect(accounts.states.get('cadre')?.reserved.tokens).toBe(10);
});

test('simultaneous requests go into one message, and later ones into the next', async () => {
  const charge = budgetsOf({ tokens: 1000 }).openCharge({ name: 'writer' }, envelope(undefined), signal);
  const many = Array.from({ length: 50 }, (_, index) => charge?.reserve(`0.${index}`, ASKED));
  await Promise.resolve();
  await Promise.resolve();
  const later = charge?.reserve('1.1', ASKED);
  await Promise.all([...many, later]);
  expect(accounts.told.map(({ message }) => message.operations.length)).toEqual([50, 1]);
  expect(accounts.told.map(({ message }) => message.turn)).toEqual([1, 2]);
});

test('an account that rejects a message fails the call', async () => {
  const refuse = (): Promise<AccountReply> => Promise.reject(new CadreError('InputInvalid', 'no message'));
  const charge = new Budgets(refuse, { calls: 1 }).openCharge(
    { name: 'writer' },
    envelope(undefined),
    signal,
  );
  await expect(charge?.reserve('0.1', ASKED)).rejects.toMatchObject({ type: 'InputInvalid' });
});

describe('if an account does not answer', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());
  const silent = (): Promise<AccountReply> => new Promise(() => undefined);

  test('the attempt fails after 30 s and can be retried', async () => {
    const charge = new Budgets(silent, { calls: 1 }).openCharge(
      { name: 'writer' },
      envelope(undefined),
      signal,
    );
    const failure = charge?.reserve('0.1', ASKED).catch((error: unknown) => error);
    await jest.advanceTimersByTimeAsync(30_000);
    expect(await failure).toMatchObject({ type: 'NoWorker', retryable: true });
    expect(isUnansweredInStop(await failure)).toBe(false);
  });

  test.each([
    ['Paced', 'reports a worker', () => Promise.resolve(false)],
    ['Paced', 'cannot be reached', () => Promise.reject(new Error('down'))],
    ['Paced', 'is silent too', () => new Promise<boolean>(() => undefined)],
    ['NoWorker', 'reports no worker', () => Promise.resolve(true)],
  ] as const)('the attempt ends as %s if the server %s', async (type, _how, isUnserved) => {
    const budgets = new Budgets(silent, { calls: 1 }, undefined, undefined, undefined, isUnserved);
    const onBusy = () => new CadreError('Paced', 'The step waits');
    const charge = budgets.openCharge({ name: 'writer' }, envelope(undefined), signal, undefined, onBusy);
    const failure = charge?.reserve('0.1', ASKED).catch((error: unknown) => error);
    await jest.advanceTimersByTimeAsync(40_000);
    expect(await failure).toMatchObject({ type });
  });

  test.each([
    ['act', readRefusal, 15],
    ['undo', readHandedBack, 19],
  ] as const)(
    'the wait of an %s for an account that stays silent ends as NoWorker',
    async (kind, read, rounds) => {
      const budgets = new Budgets(silent, { calls: 1 }, undefined, undefined, undefined, async () => false);
      const ends: string[] = [];
      let handedBack: HandedBack | undefined;
      while (ends.at(-1) !== 'NoWorker' && ends.length < 100) {
        const handBack = new HandBack({
          start: { handedBack },
          number: 1,
          envelope: { kind },
          heartbeat: {},
          stores: {},
          scope: {},
          clock: { timeLeft: 90_000 },
          controller: { end: () => undefined },
        } as unknown as AttemptBasis);
        const charge = budgets.openCharge(
          { name: 'writer' },
          envelope(undefined, kind),
          signal,
          undefined,
          (busy) => handBack.leaveBusyAccount(busy),
        );
        const failure = charge?.reserve('0.1', ASKED).catch((error: unknown) => error);
        await jest.advanceTimersByTimeAsync(200_000);
        const { type, details } = (await failure) as CadreError;
        ends.push(type);
        handedBack = read(details);
      }
      expect(ends).toEqual([...Array(rounds).fill(kind === 'act' ? 'Paced' : 'HandedBack'), 'NoWorker']);
    },
  );

  test('a message is not repeated after a minute, and its cost still counts once', async () => {
    const charge = new Budgets(accounts.tell, { calls: 5 }).openCharge(
      { name: 'writer' },
      envelope(undefined),
      signal,
    );
    await charge?.reserve('0.1', ASKED);
    accounts.lost = Infinity;
    void charge?.settle('0.1', ASKED);
    const failure = charge?.reserve('0.2', ASKED).catch((error: unknown) => error);
    await jest.advanceTimersByTimeAsync(65_000);
    expect(await failure).toMatchObject({ type: 'NoWorker' });
    accounts.told.length = 0;
    accounts.lost = 0;
    await jest.advanceTimersByTimeAsync(5000);
    expect(accounts.operations.map(([, kind]) => kind)).toEqual(['settle', 'settle']);
    expect(accounts.states.get('cadre')).toMatchObject({ used: ASKED, reserved: { calls: 0 } });
  });

  test('a cancelled call stops waiting', async () => {
    const stop = new AbortController();
    const charge = new Budgets(silent, { calls: 1 }).openCharge(
      { name: 'writer' },
      envelope(undefined),
      stop.signal,
    );
    const failure = charge?.reserve('0.1', ASKED).catch((error: unknown) => error);
    stop.abort(new Error('cancelled'));
    expect(await failure).toMatchObject({ message: 'cancelled' });
  });

  test('costs are still sent in the background, and no call waits for longer than 2 s', async () => {
    const budgets = new Budgets(silent, { calls: 1 });
    const settled = budgets.openCharge({ name: 'writer' }, envelope(undefined), signal)?.settle('0.1', ASKED);
    await jest.advanceTimersByTimeAsync(2000);
    await expect(settled).resolves.toBeUndefined();
  });
});

describe('on a stopping worker whose account has no other worker', () => {
  const USED = { tokens: 4, microUsd: 2, calls: 1 };
  const read = (): AccountState => accounts.states.get('cadre') ?? newAccount('cadre');
  const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const post = async (account: string, message: AccountExchange): Promise<void> =>
    void accounts.states.set(account, exchange(read(), message, T)[0]);

  /** Reserves the call `open`. The account then answers nothing until `resume`. */
  async function setUp(calls: number) {
    const budgets = budgetsOf({ calls });
    const attempt = new AbortController();
    const charge = budgets.openCharge({ name: 'writer' }, envelope(undefined), attempt.signal);
    await charge?.reserve('open', ASKED);
    let resume = (): void => undefined;
    accounts.held.set('cadre', new Promise((resolve) => (resume = resolve)));
    return { budgets, attempt, charge, resume };
  }

  test.each(['before', 'after'])('the cost of a call that ends %s the stop counts once', async (when) => {
    const { budgets, charge, resume } = await setUp(1);
    if (when === 'after') budgets.beginStop(post);
    const settled = charge?.settle('open', USED).then(() => 'settled');
    if (when === 'before') budgets.beginStop(post);
    expect(await Promise.race([settled, nextTurn()])).toBe('settled');
    expect(read()).toMatchObject({ used: USED, reserved: { calls: 0 } });
    resume();
    await budgets.close(Infinity);
    expect(read()).toMatchObject({ used: USED, reserved: { calls: 0 } });
  });

  test('a posted cost lets no waiting call exceed the budget', async () => {
    const { budgets, charge, resume } = await setUp(1);
    budgets.beginStop(post);
    const next = charge?.reserve('next', ASKED);
    await charge?.settle('open', USED);
    resume();
    await expect(next).rejects.toMatchObject({ type: 'BudgetReached' });
  });

  test('the unanswered reservation of an aborted call does not remain', async () => {
    const { budgets, attempt, charge, resume } = await setUp(2);
    budgets.beginStop(post);
    const next = charge?.reserve('next', ASKED);
    await charge?.settle('open', USED);
    attempt.abort(new Error('stopped'));
    await expect(next).rejects.toThrow('stopped');
    await budgets.close(20);
    resume();
    await nextTurn();
    expect(read()).toMatchObject({ used: USED, reserved: { calls: 0 } });
  });
});
