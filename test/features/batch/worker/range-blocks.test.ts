// Budget blocks of a range, with the real rules of accounts. test/simulation adds faults at every write.
import { BLOCK_LIFETIME } from '../../../../src/features/batch/worker/block';
import { Budgets, type StepCharge } from '../../../../src/activities/budget/budgets';
import { RangeBlocks } from '../../../../src/features/batch/worker/range-blocks';
import { type AccountState, type Limits, exchange, newAccount } from '../../../../src/core/budget/account';
import { type BlockNotes, openBlocks } from '../../../../src/core/budget/block-notes';
import { type DailyBudget, taskAccount } from '../../../../src/core/budget/budget';
import { readExchange } from '../../../../src/core/budget/start';

const DAY = 24 * 60 * 60 * 1000;
const BATCH = taskAccount('batch');
const MAXIMUM = { tokens: 1000, microUsd: 500, calls: 1 };
const COST = { tokens: 10, microUsd: 5, calls: 1 };
const { signal } = new AbortController();

let accounts: Map<string, AccountState>;
let journal: BlockNotes[];
let messages: number;
let isSilent: boolean;

beforeEach(() => {
  jest.useFakeTimers({ now: Date.UTC(2026, 0, 31, 12) });
  [accounts, journal, messages, isSilent] = [new Map(), [], 0, false];
});
afterEach(() => jest.useRealTimers());

const account = (name = BATCH) => accounts.get(name) as AccountState;

/** Returns one attempt of a range with 10 rows at once, on its own worker. */
function range(limits: Limits, team?: DailyBudget) {
  const budgets = new Budgets(async (name, message) => {
    if (isSilent) await new Promise(() => undefined);
    messages += 1;
    const [state, reply] = exchange(
      accounts.get(name) ?? newAccount(name),
      readExchange(message),
      Date.now(),
    );
    accounts.set(name, state);
    return reply;
  }, team);
  const blocks = new RangeBlocks(budgets, 10, signal);
  const log = {
    record: (change: { blocks: BlockNotes }) => journal.push(change.blocks),
    durable: async () => {},
  };
  const budget = { lines: [{ account: BATCH, limits, revision: 0 }] };
  const row = (step: string) =>
    budgets.openCharge(
      { name: 'writer' },
      { root: 'batch', step, kind: 'act', term: 1, version: 1, budget },
      signal,
      blocks.drawsOf(log, () => true),
    ) as StepCharge;
  let rows = 0;
  const call = async (count: number, cost = COST) => {
    for (let made = 0; made < count; made += 1) {
      const charge = row(`row-${(rows += 1)}`);
      await charge.reserve('call', MAXIMUM);
      await charge.settle('call', cost);
    }
  };
  return { budgets, blocks, row, call };
}

test('frequent calls send no messages, and all accounts get their exact cost', async () => {
  const { blocks, call } = range({ tokens: 1e6 }, { money: 100 });
  await call(10);
  messages = 0;
  await call(490);
  expect(messages).toBe(0);
  await blocks.end();
  for (const name of [BATCH, 'cadre']) {
    expect(account(name).used).toMatchObject({ tokens: 5000, microUsd: 2500, calls: 500 });
    expect(account(name).reservations).toEqual({});
  }
});

test('rare calls get no block', async () => {
  const { call } = range({ tokens: 1e6 });
  for (let made = 0; made < 20; made += 1) {
    await call(1);
    await jest.advanceTimersByTimeAsync(2000);
  }
  expect(journal).toEqual([]);
});

test('calls get no block around midnight, when daily accounts drop their reservations', async () => {
  jest.setSystemTime(Date.UTC(2026, 0, 31, 23, 59, 55));
  await range({ tokens: 1e6 }, { calls: 1000 }).call(20);
  expect(journal).toEqual([]);
});

test('blocks shrink near the limit, and exactly the allowed calls are made', async () => {
  const { blocks, call } = range({ calls: 200 });
  await call(10);
  expect(account().reserved.calls).toBe(40);
  await call(40);
  expect(account().reserved.calls).toBe(20);
  await call(150);
  expect(account().refused).toBe(0);
  await expect(call(1)).rejects.toMatchObject({ type: 'BudgetReached', details: { used: 200, reserved: 0 } });
  await blocks.end();
});

test('an unused block makes other calls wait, and closes after its lifetime', async () => {
  await range({ calls: 200 }).call(10);
  const other = range({ calls: 200 });
  await other.call(151);
  await expect(other.call(1)).rejects.toMatchObject({ details: { later: true } });
  await jest.advanceTimersByTimeAsync(BLOCK_LIFETIME);
  await other.call(39);
  expect(account()).toMatchObject({ used: { calls: 200 }, reserved: { calls: 0 }, refused: 0 });
});

test('a block that a later account refuses is released in the earlier ones', async () => {
  await range({ tokens: 1e6 }, { calls: 30 }).call(20);
  expect(account()).toMatchObject({ used: { calls: 20 }, reservations: {} });
  expect(account().reserved.tokens).toBe(0);
});

test('a call that outlasts its block keeps its reservation', async () => {
  const { call, row } = range({ tokens: 1e6 });
  await call(10);
  await row('slow').reserve('call', MAXIMUM);
  await jest.advanceTimersByTimeAsync(BLOCK_LIFETIME);
  expect(account()).toMatchObject({ used: { tokens: 100 }, reserved: MAXIMUM });
  await row('slow').settle('call', COST);
  expect(account()).toMatchObject({ used: { tokens: 110 }, reserved: { tokens: 0 } });
});

test('a call that uses more than its block has left is charged at once', async () => {
  const { call } = range({ tokens: 1e6 });
  await call(10);
  await call(1, { ...COST, tokens: 900_000 });
  await jest.advanceTimersByTimeAsync(0);
  expect(account().used.tokens).toBe(900_100);
});

test('the next attempt settles the block of a killed worker, and only interrupted calls stay at their maximum', async () => {
  const killed = range({ tokens: 1e6 });
  await killed.call(30);
  await killed.row('recorded').reserve('call', MAXIMUM);
  await killed.row('interrupted').reserve('call', MAXIMUM);
  expect(account().reserved.tokens).toBe(40_000);

  const next = range({ tokens: 1e6 });
  await next.blocks.recover(openBlocks(journal));
  await next.row('recorded').settle('call', COST);
  const settled = { used: { tokens: 310, calls: 31 }, reserved: MAXIMUM };
  expect(account()).toMatchObject(settled);
  await range({ tokens: 1e6 }).blocks.recover(openBlocks(journal));
  await killed.blocks.end();
  expect(account()).toMatchObject(settled);
});

test('a range fails as NoWorker if its block cannot be settled, so that it keeps its journal', async () => {
  const { blocks, call } = range({ tokens: 1e6 });
  await call(20);
  isSilent = true;
  const ended = blocks.end().catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(60_000);
  expect(await ended).toMatchObject({ type: 'NoWorker' });
  isSilent = false;
  await range({ tokens: 1e6 }).blocks.recover(openBlocks(journal));
  expect(account()).toMatchObject({ used: { calls: 20 }, reserved: { calls: 0 } });
});

test('closed blocks cost the next attempt no message', async () => {
  const { blocks, call } = range({ tokens: 1e6 });
  await call(20);
  await blocks.end();
  messages = 0;
  await range({ tokens: 1e6 }).blocks.recover(openBlocks(journal));
  expect(messages).toBe(0);
});

test('the block of a killed worker is settled exactly, even days later', async () => {
  const killed = range({ tokens: 200_000 });
  await killed.call(30);
  await killed.row('interrupted').reserve('call', MAXIMUM);
  jest.setSystemTime(Date.now() + 3 * DAY);

  const next = range({ tokens: 200_000 });
  await next.blocks.recover(openBlocks(journal));
  await next.call(1);
  expect(account()).toMatchObject({ used: { tokens: 310 }, unseen: MAXIMUM, reserved: { tokens: 0 } });
});

test.each([
  [1000, 30, 'BudgetReached'],
  [200, 1000, undefined],
])(
  'settling an old block does not bring back the daily limit of %i calls after a change to %i',
  async (before, after, failure) => {
    await range({ tokens: 1e6 }, { calls: before }).call(30);
    const next = range({ tokens: 1e6 }, { calls: after });
    const other = next.budgets.openCharge(
      { name: 'writer' },
      { root: 'other', step: 'write', kind: 'act', term: 1, version: 1 },
      signal,
    ) as StepCharge;
    const asked = other.reserve('call', { ...MAXIMUM, calls: 200 }).catch(({ type }) => type);
    await next.blocks.recover(openBlocks(journal));
    expect(await asked).toBe(failure);
    expect(account('cadre').limits).toEqual({ calls: after });
  },
);

test('a call waits for the block of a stopped worker, however old it is', async () => {
  await range({ calls: 200 }).call(10);
  jest.setSystemTime(Date.now() + DAY / 2);
  const abandoned = openBlocks(journal);
  const next = range({ calls: 200 });
  await next.call(151);
  await expect(next.call(1)).rejects.toMatchObject({ details: { later: true } });
  await range({ calls: 200 }).blocks.recover(abandoned);
  await next.call(39);
  expect(account().refused).toBe(0);
});

test('an account keeps its daily limit if a message only settles an old block', async () => {
  await range({ tokens: 1e6 }, { calls: 1000 }).call(30);
  const next = range({ tokens: 1e6 }, { calls: 500 });
  await next.call(1);
  await next.blocks.recover(openBlocks(journal));
  expect(account('cadre')).toMatchObject({ limits: { calls: 500 }, used: { calls: 31 } });
});
