// `crashTest` finds each usual mistake, and passes without it.
import { runInThisContext } from 'node:vm';
import { type CrashTestOptions, crashTest } from '../../../src/testing/crash-test/crash-test';
import { Bank, type Mistakes, trip } from './trip';

const bank = new Bank();
jest.setTimeout(120_000);

describe.each(['run', 'plan'] as const)('a task with %s', (form) => {
  const testTrip = (mistakes: Mistakes, options?: Partial<CrashTestOptions>) =>
    crashTest('trip', 'Oslo', { config: trip(form, bank, mistakes), ...bank.expects(1), ...options });

  test('passes every kind of schedule if it has no mistake', async () => {
    const ends = new Map<string, string>();
    const check: CrashTestOptions['check'] = (end) => {
      ends.set(end.schedule, end.outcome);
      expect(end.result).toEqual(end.error ? undefined : expect.stringContaining('confirmed'));
      return bank.expects(1).check(end);
    };
    expect(await testTrip({}, { check })).toEqual({
      passed: ends.size,
      waiting: [],
      unreached: [],
      untried: [],
      modelRequests: 0,
    });
    expect(Object.fromEntries(ends)).toMatchObject({
      none: 'completed',
      'crash@pay/ledger.begin:after': 'completed',
      'crash@pay/ledger.settle:before': 'completed',
      'crash@confirm/recorded': 'completed',
      'fail@confirm/act:before': 'failed',
      'fail@pay/act:after': 'failed',
      'cancel@pay/act:before': 'cancelled',
      'cancel@confirm/act:after': 'cancelled',
      'fail@pay/act:after,crash@pay/undo:after': 'failed',
    });
  });

  test('fails without `once`, and `only` runs the schedule that the error names', async () => {
    const message = expect.stringMatching(
      /^The crash test of "trip" failed: the worker died after `pay` ran and before its result was recorded; `pay` ran again; the task completed\.\n.*Usual fix: .*`context.once`.*only: 'crash@pay\/act:after'$/s,
    );
    await expect(testTrip({ noOnce: true })).rejects.toMatchObject({ name: 'CrashTestError', message });
    const only = 'crash@pay/act:after';
    await expect(testTrip({ noOnce: true }, { only })).rejects.toMatchObject({ message });
    expect(bank.charges).toHaveLength(2);
    expect(await testTrip({}, { only })).toMatchObject({ passed: 1 });
  });

  test.each([
    [
      'skipsUnknown',
      'fail@pay/act:after',
      /^`pay` failed after it ran; .* got `outcome: 'unknown'`; the task failed$/,
      "Handle `outcome: 'unknown'`",
    ],
    [
      'readsOutput',
      'fail@pay/act:before',
      /the compensation of `pay` failed: Cannot read/,
      "Handle `outcome: 'unknown'`",
    ],
    ['missing', 'fail@pay/act:after', /^`pay` failed after it ran; the task failed$/, 'Add `compensate`'],
    [
      'notRepeatable',
      'cancel@pay/act:after,crash@pay/undo:after',
      /`pay` ran again; .*No charge/,
      'A compensation can run more than once',
    ],
  ] as const)('fails if `compensate` is "%s"', async (undo, schedule, description, fix) => {
    await expect(testTrip({ undo })).rejects.toMatchObject({
      schedule,
      description: expect.stringMatching(description),
      fix: expect.stringContaining(fix),
    });
  });

  test('counts the schedules apart that wait for a person, and advises `reconcile`', async () => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation();
    const { waiting } = await testTrip({ noReconcile: true });
    const advice = expect.stringContaining('Add `reconcile`');
    expect(waiting).toMatchObject([
      { schedule: 'crash@pay/ledger.begin:after', advice },
      {
        schedule: 'crash@pay/ledger.settle:before',
        advice,
        description: expect.stringContaining('`charge`'),
      },
    ]);
    expect(warn.mock.calls).toEqual([[advice, { code: 'CADRE_CRASH_TEST' }]]);
    warn.mockRestore();
  });
});

test.each([
  ['Date.now()', () => Date.now()],
  ['the year', () => new Date().getFullYear()],
  ['the year of Temporal.Now', () => Temporal.Now.plainDateISO().year],
  // Configuration files are loaded outside of Jest's sandbox.
  ["the year of Node's global object", runInThisContext('() => new Date().getFullYear()') as () => number],
  ['Math.random()', () => Math.random()],
])('a `run` that reads %s fails at the first crash', async (_name, clock) => {
  const clocks = [Date, Temporal.Now];
  const config = trip('run', bank, { clock });
  await expect(crashTest('trip', 'Oslo', { config, check: () => true })).rejects.toMatchObject({
    schedule: 'crash@pay/act:before',
    description: expect.stringContaining('does not repeat its call "pay"'),
    fix: expect.stringContaining('`now()`'),
  });
  expect(Date).toBe(clocks[0]);
  expect(Temporal.Now).toBe(clocks[1]);
});

test('an effect in `run` is not blamed on a step', async () => {
  const config = trip('run', bank, { clock: () => bank.charge('in run') });
  const check: CrashTestOptions['check'] = () => bank.charges.length === 2;
  await expect(crashTest('trip', 'Oslo', { config, ...bank.expects(2), check })).rejects.toMatchObject({
    schedule: 'crash@pay/act:before',
    fix: expect.stringContaining('Move its effects into agents'),
  });
});

test('a missing `reset` is not blamed on the team', async () => {
  const own = new Bank();
  const { check } = own.expects(1);
  await expect(crashTest('trip', 'Oslo', { config: trip('run', own), check })).rejects.toMatchObject({
    schedule: 'none',
    fix: expect.stringContaining('`reset`'),
  });
});

test('a `check` that returns false fails the test', async () => {
  await expect(crashTest('trip', 'Oslo', { config: trip('run', bank), check: () => false })).rejects.toThrow(
    /there was no fault.*returned false/s,
  );
});

test.each([
  [{ check: undefined }, '`check` to be a function'],
  [{ only: 'boom' }, '`only` to be a schedule such as'],
  [{ only: 'crash@nowhere/act:after' }, '`only` to be a schedule of this task'],
  [{ only: 'fail@pay/ledger.begin:after' }, '`only` to be a schedule of this task'],
  [{ timeLimit: 0 }, '`timeLimit`'],
  [{ expectedOutcome: 'cancelled' }, '`expectedOutcome`'],
  [{ approvals: { pay: 'no' } }, '`approvals`'],
])('the options %j are refused', async (given, message) => {
  const options = { config: trip('run', bank), ...bank.expects(1), ...(given as object) };
  await expect(crashTest('trip', 'Oslo', options)).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringContaining(message),
  });
});
