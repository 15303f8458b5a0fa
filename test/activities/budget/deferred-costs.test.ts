// The cost of a call shares a message with the next reservation, if its own reservation covers it.
import { Budgets } from '../../../src/activities/budget/budgets';
import { CallCharges } from '../../../src/activities/calls/call-charges';
import { exchange, newAccount } from '../../../src/core/budget/account';
import type { CallEntry } from '../../../src/storage/calls/call-journal';

const MAXIMUM = { tokens: 10, microUsd: 5, calls: 1 };
const USED = { ...MAXIMUM, tokens: 4 };
const entry = (call: string): CallEntry => ({
  call,
  kind: 'model',
  name: 'm',
  try: 1,
  by: 'a',
  reserves: MAXIMUM,
});
const idle = () => new Promise((resolve) => setImmediate(resolve));

function setUp(tokens = 100) {
  const seen = {
    account: newAccount('agent.writer'),
    messages: [] as string[][],
    timers: [] as (() => void)[],
  };
  let turn = 0;
  const budgets = new Budgets(
    async (_name, message) => {
      seen.messages.push(message.operations.map((one) => one.do));
      const [account, reply] = exchange(seen.account, message, Date.UTC(2026, 0, 31, 12));
      seen.account = account;
      return reply;
    },
    undefined,
    { worker: 'w', turn: () => (turn += 1), wait: () => new Promise((resolve) => seen.timers.push(resolve)) },
  );
  const chargesOf = (step: string) => {
    const envelope = { root: 'root', step, kind: 'act', term: 1, version: 1 } as const;
    const { signal } = new AbortController();
    return new CallCharges(
      budgets.openCharge({ name: 'writer', budget: { tokens } }, envelope, signal),
      console,
    );
  };
  return { seen, budgets, charges: chargesOf('one'), other: chargesOf('two') };
}

test('three calls in a row need four messages', async () => {
  const { seen, charges } = setUp();
  for (const call of ['a', 'b', 'c']) {
    await charges.reserve(entry(call));
    charges.settle(entry(call), USED);
    await idle();
  }
  await charges.settled();
  expect(seen.messages).toEqual([['reserve'], ['settle', 'reserve'], ['settle', 'reserve'], ['settle']]);
  expect(seen.account).toMatchObject({ used: { tokens: 12 }, reserved: { tokens: 0 } });
});

test('a deferred cost does not hold up another step of the worker', async () => {
  const { charges, other } = setUp(14);
  await charges.reserve(entry('a'));
  charges.settle(entry('a'), USED);
  await expect(other.reserve(entry('a'))).resolves.toBeUndefined();
});

test.each(['its timer', 'a stopping worker'])('%s sends a deferred cost', async (sender) => {
  const { seen, budgets, charges } = setUp();
  await charges.reserve(entry('a'));
  charges.settle(entry('a'), USED);
  await idle();
  expect(seen.account.used.tokens).toBe(0);
  if (sender === 'its timer') for (const fire of seen.timers) fire();
  else await budgets.settled();
  await idle();
  expect(seen.account.used.tokens).toBe(4);
});

test.each([
  ['a cost above the reservation', { ...MAXIMUM, tokens: 11 }],
  ['the release of an unpaid call', { tokens: 0, microUsd: 0, calls: 0 }],
])('%s is sent at once', async (_what, used) => {
  const { seen, charges } = setUp();
  await charges.reserve(entry('a'));
  charges.settle(entry('a'), used);
  await idle();
  expect(seen.account).toMatchObject({ used, reserved: { tokens: 0 } });
});
