// Mistakes that `check` alone does not find, because the task is undone, waits or misses its faults.
import { type RunContext, defineAgent, defineTask } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { type CrashTestReport, crashTest } from '../../../src/testing/crash-test/crash-test';
import { Bank, TRIP, common, configOf, confirm, payAgent } from './trip';

const bank = new Bank();
const pay = payAgent(bank);
let warn: jest.SpyInstance;
beforeEach(() => void (warn = jest.spyOn(process, 'emitWarning').mockImplementation()));
afterEach(() => warn.mockRestore());

function testRun(agent: AnyAgent, run: (context: RunContext) => unknown): Promise<CrashTestReport> {
  const task = defineTask({ ...TRIP, run: (_city, context) => run(context) });
  return crashTest('trip', 'Oslo', { config: configOf(task, agent, confirm), ...bank.expects(1) });
}

function refund(key: string): void {
  if (bank.has(key)) bank.refund(key);
}

describe('an agent without `once` whose service refuses a second charge', () => {
  const payOnce = (maximumAttempts: number) =>
    defineAgent({
      ...common,
      name: 'pay',
      policy: { retry: { maximumAttempts } },
      act(_city, { idempotencyKey }) {
        if (bank.charges.length > 0) throw new Error('The order is already paid');
        return bank.charge(idempotencyKey);
      },
      compensate: ({ action }) => refund(action),
    });

  test.each([{}, { kind: 'pivot' } as const])('fails the test in a step with %j', async (options) => {
    const agent = payOnce(3);
    await expect(testRun(agent, ({ call }) => call(agent, '', options))).rejects.toMatchObject({
      schedule: 'crash@pay/act:after',
      message: expect.stringContaining('already paid'),
      fix: expect.stringContaining('`context.once`'),
    });
  });

  test('passes if it has only one attempt', async () => {
    const agent = payOnce(1);
    expect(await testRun(agent, ({ call }) => call(agent, ''))).toMatchObject({ waiting: [] });
  });
});

describe('a compensation with `once`', () => {
  function testUndo(keyOf: (output: string | undefined, action: string) => string): Promise<CrashTestReport> {
    const agent = defineAgent({
      ...common,
      name: 'pay',
      act: (...given) => pay.act(...given),
      compensate: ({ output, action }, { once }) => once('refund', () => refund(keyOf(output, action))),
    });
    return testRun(agent, ({ call }) => call(agent, ''));
  }

  test('fails if its effect reads `output` after an unknown outcome', async () => {
    await expect(testUndo((output) => (output as string).trim())).rejects.toMatchObject({
      description: expect.stringContaining('the compensation of `pay` failed: Cannot read'),
      fix: expect.stringContaining("Handle `outcome: 'unknown'`"),
    });
  });

  test('only waits if a crash interrupts its effect', async () => {
    const { waiting } = await testUndo((_output, action) => action);
    expect(waiting).toContainEqual(
      expect.objectContaining({ schedule: 'fail@pay/act:after,crash@pay/undo/ledger.settle:before' }),
    );
  });
});

describe('a step with another id in each run', () => {
  let count = 0;

  test('fails the test if no fault is reached', async () => {
    await expect(testRun(pay, ({ call }) => call(pay, '', { id: `pay${(count += 1)}` }))).rejects.toThrow(
      'reached no fault',
    );
  });

  test('causes a warning if the faults of other steps are reached', async () => {
    const next = defineAgent({ ...common, name: 'next', act: () => `id${(count += 1)}` });
    const task = defineTask({
      ...TRIP,
      run: async (city, { call }) => call(confirm, city, { id: await call(next, city) }),
    });
    const report = await crashTest('trip', 'Oslo', {
      config: configOf(task, next, confirm),
      check: () => true,
    });
    const message = expect.stringContaining(`the faults of ${report.unreached.length} schedules`);
    expect(warn.mock.calls).toEqual([[message, { code: 'CADRE_CRASH_TEST' }]]);
  });
});
