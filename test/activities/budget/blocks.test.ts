// Blocks of budget, with accounts in memory and a fake clock.
import fc from 'fast-check';
import { type BlockUse, Budgets, type StepCharge } from '../../../src/activities/budget/budgets';
import type { SendToAccount } from '../../../src/activities/budget/local-account';
import {
  type AccountExchange,
  type AccountState,
  BLOCK_LIFETIME,
  amountTowardsLimit,
  exchange,
  newAccount,
} from '../../../src/core/budget/account';
import type { DailyBudget } from '../../../src/core/budget/budget';
import { readExchange } from '../../../src/core/budget/start';
import type { Envelope } from '../../../src/core/envelope';
import type { Amount } from '../../../src/core/usage';
import { cases } from '../../support/long';

const NOON = Date.UTC(2026, 0, 31, 12);
const { signal } = new AbortController();
const cost = (tokens: number): Amount => ({ tokens, microUsd: 0, calls: 1 });

/** The daily account of the team. */
let state: AccountState;
let messages: AccountExchange[];
let steps = 0;

function reset(): void {
  jest.useFakeTimers({ now: NOON }).clearAllTimers();
  state = newAccount('cadre');
  messages = [];
}
beforeEach(reset);
afterEach(() => void jest.useRealTimers());

const tell: SendToAccount = (_account, message) => {
  messages.push(message);
  const [after, reply] = exchange(state, readExchange(message), Date.now());
  state = after;
  return Promise.resolve(reply);
};

class Worker {
  isKilled = false;
  readonly budgets: Budgets;

  constructor(budget: DailyBudget, send = tell) {
    this.budgets = new Budgets(
      (...given) => (this.isKilled ? new Promise(() => undefined) : send(...given)),
      budget,
    );
  }

  attempt(use: BlockUse = 'step', kind: Envelope['kind'] = 'act', step = `s${(steps += 1)}`): StepCharge {
    const envelope: Envelope = { root: 'root', step, kind, term: 1, version: 1 };
    return this.budgets.chargeOf({ name: 'writer' }, envelope, signal, use) as StepCharge;
  }
}

/** Makes a call that reserves 100 tokens and uses 10. */
async function call(charge: StepCharge, id: string): Promise<void> {
  await charge.reserve(id, cost(100));
  await charge.settle(id, cost(10));
}

test('a step with four calls sends two messages, and leaves the exact usage', async () => {
  const step = new Worker({ tokens: 1e6 }).attempt();
  for (const id of 'abcd') await call(step, id);
  await step.end();
  expect(messages).toHaveLength(2);
  expect(state).toMatchObject({ used: { tokens: 40, calls: 4 }, reserved: { tokens: 0, calls: 0 } });
});

test('rows share a block, which is returned a second after a row has ended', async () => {
  const worker = new Worker({ tokens: 1e9 });
  const lane = async (): Promise<void> => {
    for (let count = 0; count < 20; count += 1) {
      const row = worker.attempt('row');
      await call(row, 'a');
      await row.end();
    }
  };
  await Promise.all(Array.from({ length: 100 }, lane));
  await jest.advanceTimersByTimeAsync(1000);
  // Without blocks, 2,000 rows need 4,000 operations.
  expect(messages.flatMap(({ operations }) => operations).length).toBeLessThan(2000);
  expect(state).toMatchObject({ used: { tokens: 20_000, calls: 2000 }, reserved: { tokens: 0 } });
});

test('near the limit, each call has its own reservation', async () => {
  const step = new Worker({ tokens: 3999 }).attempt();
  await step.reserve('a', cost(100));
  expect(state.reserved.tokens).toBe(100);
});

test('a block that turns out to be too large is returned at once, and the next step requests none', async () => {
  await new Worker({ tokens: 10_000 }).attempt('none').reserve('large', cost(9000));
  const worker = new Worker({ tokens: 10_000 });
  const first = worker.attempt();
  await call(first, 'a');
  expect(state.reserved.tokens).toBe(9000);
  await first.end();
  await worker.attempt().reserve('a', cost(100));
  expect(messages.at(-1)?.operations).toHaveLength(1);
});

test('a block that does not fit is not counted as a refusal', async () => {
  const other = new Worker({ tokens: 10_000 }).attempt('none');
  await other.reserve('large', cost(9800));
  await other.settle('large', cost(9800));
  const step = new Worker({ tokens: 10_000 }).attempt();
  for (const id of 'ab') await call(step, id);
  expect(state).toMatchObject({ used: { tokens: 9820 }, refused: 0 });
});

test.each(['act', 'undo'] as const)(
  'an unused block of another worker only delays a call (%s)',
  async (kind) => {
    await call(new Worker({ tokens: 10_000 }).attempt(), 'a');
    expect(state.reserved.tokens).toBe(500);
    const reserved = new Worker({ tokens: 10_000 }).attempt('step', kind).reserve('rest', cost(9990));
    await Promise.all([reserved, jest.advanceTimersByTimeAsync(BLOCK_LIFETIME + 1000)]);
    expect(state).toMatchObject({ used: { tokens: 10 }, reserved: { tokens: 9990 }, refused: 0 });
  },
);

test("a worker's own block does not delay a call", async () => {
  const step = new Worker({ tokens: 10_000 }).attempt();
  await call(step, 'a');
  await step.reserve('rest', cost(9990));
  expect(state).toMatchObject({ used: { tokens: 10 }, reserved: { tokens: 9990 }, refused: 0 });
});

test('a call that outlasts its block gets its own reservation, which the next attempt can settle', async () => {
  const killed = new Worker({ tokens: 1e6 });
  const step = killed.attempt('step', 'act', 'same');
  await call(step, 'a');
  await step.reserve('b', cost(100));
  await jest.advanceTimersByTimeAsync(BLOCK_LIFETIME);
  expect(state).toMatchObject({ used: { tokens: 10 }, reserved: { tokens: 100 } });
  killed.isKilled = true;
  await new Worker({ tokens: 1e6 }).attempt('step', 'act', 'same').settle('b', cost(7));
  expect(state).toMatchObject({ used: { tokens: 17 }, reserved: { tokens: 0 } });
});

test('the block of a killed worker stays charged, and its calls do not count twice', async () => {
  const killed = new Worker({ tokens: 1e6 });
  const step = killed.attempt('step', 'act', 'same');
  for (const id of 'ab') await call(step, id);
  killed.isKilled = true;
  const next = new Worker({ tokens: 1e6 }).attempt('step', 'act', 'same');
  for (const id of 'ab') await next.settle(id, cost(10));
  expect(state).toMatchObject({ used: { tokens: 10 }, reserved: { tokens: 400 } });
});

test('a cost above the reservation is reported at once', async () => {
  const step = new Worker({ tokens: 1e6 }).attempt();
  await step.reserve('a', cost(100));
  await step.settle('a', cost(101));
  expect(state.used.tokens).toBe(101);
  await step.reserve('b', cost(100));
  await step.settle('b', cost(401));
  expect(state).toMatchObject({ used: { tokens: 502 }, reserved: { tokens: 0 } });
});

test('a call that has started within a block counts even if the limit is lowered', async () => {
  const step = new Worker({ tokens: 1e6 }).attempt();
  await call(step, 'a');
  await step.reserve('b', cost(100));
  const line = { limits: { tokens: 1 }, revision: 1 };
  await tell('cadre', { worker: 'other', turn: 1, ...line, operations: [] });
  await step.end();
  await step.settle('b', cost(10));
  expect(state.used.tokens).toBe(20);
});

test('a block ends with the day', async () => {
  jest.setSystemTime(Date.UTC(2026, 0, 31, 23, 59, 59));
  const step = new Worker({ tokens: 1e6 }).attempt();
  await call(step, 'a');
  // No timer fires, as in a process that was paused.
  jest.setSystemTime(Date.UTC(2026, 1, 1));
  await call(step, 'b');
  await step.end();
  expect(state).toMatchObject({ day: '2026-02-01', used: { tokens: 10 }, reserved: { tokens: 0 } });
});

test('an account of an earlier version, which does not report what is left, gets the exact usage', async () => {
  const earlier: SendToAccount = async (...given) => ({ short: (await tell(...given)).short });
  const step = new Worker({ tokens: 1e6 }, earlier).attempt();
  for (const id of 'abc') await call(step, id);
  expect(state).toMatchObject({ used: { tokens: 30 }, reserved: { tokens: 0 } });
});

test('with random calls and kills, the account always covers what was paid, within its limit', async () => {
  const move = fc.record({
    does: fc.constantFrom('start', 'start', 'start', 'start', 'end', 'end', 'end', 'wait', 'stop', 'kill'),
    worker: fc.nat(1),
    use: fc.constantFrom<BlockUse>('row', 'row', 'step', 'none'),
    tokens: fc.oneof({ arbitrary: fc.nat(100), weight: 9 }, fc.nat(9000)),
  });
  const tokens = 10_000;
  const moves = fc.array(move, { minLength: 40, maxLength: 120 });
  const property = fc.asyncProperty(moves, fc.boolean(), async (all, kills) => {
    reset();
    const workers = [new Worker({ tokens }), new Worker({ tokens })];
    const running: { by: Worker; charge: StepCharge; maximum: number }[] = [];
    let paid = 0;
    const end = (share: number): void => {
      const one = running.shift();
      if (one === undefined) return;
      const used = Math.min(one.maximum, share);
      paid += used;
      if (!one.by.isKilled) void one.charge.settle('a', cost(used)).then(() => one.charge.end());
    };
    for (const { does, worker, use, tokens: maximum } of all) {
      const by = workers[worker] as Worker;
      if (does === 'start') {
        const charge = by.attempt(use);
        void charge.reserve('a', cost(maximum)).then(
          () => by.isKilled || running.push({ by, charge, maximum }),
          () => charge.end(),
        );
      }
      if (does === 'end') end(maximum);
      if (does === 'stop') void by.budgets.settled();
      if (does === 'kill' && kills) {
        by.isKilled = true;
        workers[worker] = new Worker({ tokens });
      }
      await jest.advanceTimersByTimeAsync(does === 'wait' ? maximum * 10 : 0);
      const atRisk = running.reduce((sum, one) => sum + one.maximum, paid);
      expect(amountTowardsLimit(state, 'tokens')).toBeGreaterThanOrEqual(atRisk);
      expect(amountTowardsLimit(state, 'tokens')).toBeLessThanOrEqual(tokens);
      expect(state.used.tokens).toBeLessThanOrEqual(paid);
    }
    if (kills) return;
    await jest.advanceTimersByTimeAsync(2 * BLOCK_LIFETIME);
    while (running.length > 0) end(1);
    await jest.advanceTimersByTimeAsync(BLOCK_LIFETIME);
    expect(state).toMatchObject({ used: { tokens: paid }, reserved: { tokens: 0 } });
  });
  await fc.assert(property, cases(20, 500));
}, 600_000);
