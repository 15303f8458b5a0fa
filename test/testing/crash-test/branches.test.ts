// Branches of `run` that only a failure or a timer reaches.
import { type RunContext, defineAgent, defineTask } from '../../../src';
import { type CrashTestOptions, crashTest } from '../../../src/testing/crash-test/crash-test';
import { TRIP, common, configOf, confirm } from './trip';

jest.setTimeout(120_000);

let refunds = 0;
/** Its refund has neither an idempotency key nor `once`. */
const close = defineAgent({
  ...common,
  name: 'close',
  act: (how) => String((refunds += how === 'refund' ? 1 : 0)),
});

type Run = (context: RunContext) => unknown;

function testRun(run: Run, options: Partial<CrashTestOptions> = {}) {
  const task = defineTask({ ...TRIP, run: (_city, context) => run(context) });
  return crashTest('trip', 'Oslo', {
    config: configOf(task, confirm, close),
    reset: () => (refunds = 0),
    check: () => refunds <= 1,
    messages: [{ name: 'paid' }],
    answers: { ask: 'yes' },
    ...options,
  });
}

const closing =
  (works: (context: RunContext) => Promise<unknown>): Run =>
  async (context) =>
    context.call(close, (await works(context)) === false ? 'refund' : 'keep');
const no = (): false => false;
const unlessFailed = (type: string) => (error: object) => !JSON.stringify(error).includes(`"${type}"`);

test.each<[string, (context: RunContext) => Promise<unknown>, string]>([
  ['a caught failure', ({ call }) => call(confirm, '').catch(no), 'fail@confirm/act:before'],
  [
    'the failure of a fallback',
    ({ call }) => call(confirm, '').catch(() => call(confirm, 'again').catch(no)),
    'fail@confirm/act:before,fail@confirm-2/act:before',
  ],
  [
    'a timer that beats an agent',
    ({ call, sleep }) => Promise.race([call(confirm, ''), sleep('1 day').then(no)]),
    'timeout@sleep/timer',
  ],
  [
    'a timer that beats a message',
    ({ receive, sleep }) => Promise.race([receive('paid'), sleep('1 day').then(no)]),
    'timeout@sleep/timer',
  ],
  [
    'the time limit of `receive`',
    ({ receive }) => receive('paid', { within: '1 day' }).catch(no),
    'timeout@receive/timer',
  ],
  [
    'an expired question',
    ({ ask }) =>
      ask({ question: 'Keep?', answerWithin: '1 day' }).catch(
        ({ type }: { type: string }) => type !== 'QuestionExpired',
      ),
    'timeout@ask/question',
  ],
  [
    'an expired approval',
    ({ call }) =>
      call(confirm, '', { approval: { answerWithin: 1000 } }).catch(unlessFailed('ApprovalTimedOut')),
    'timeout@confirm/approval',
  ],
  [
    'the time limit of a call',
    ({ call }) => call(confirm, '', { policy: { scheduleToClose: 60_000 } }).catch(unlessFailed('TimedOut')),
    'timeout@confirm/limit',
  ],
])('a double refund after %s is found', async (_title, works, faults) => {
  const schedule = `${faults},crash@close/act:after`;
  await expect(testRun(closing(works))).rejects.toMatchObject({ schedule });
  await expect(testRun(closing(works), { only: schedule })).rejects.toMatchObject({ schedule });
});

test('a later timer never beats an earlier one', async () => {
  const run = closing(({ call, sleep }) =>
    Promise.race([call(confirm, ''), sleep('2 days').then(no), sleep('1 day')]),
  );
  expect(await testRun(run)).toMatchObject({ unreached: [], untried: [] });
});

test('the branches of an endless loop are reported as not tried', async () => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation();
  const run: Run = (context) => context.call(confirm, '').catch(() => run(context));
  const { untried } = await testRun(run);
  expect(untried[0]).toMatch(/,fail@confirm-4\/act:before$/);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining(`did not try ${untried.length} schedules`), { code: 'CADRE_CRASH_TEST' }],
  ]);
  warn.mockRestore();
  expect(await testRun(run, { only: untried[0] as string })).toMatchObject({ passed: 1 });
});
