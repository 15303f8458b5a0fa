// Failures that reach `run`, and warnings about its code. These tests need no server.
import { runInThisContext } from 'node:vm';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { type RunContext, defineTask, defineTeam } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { CadreError, FailureInfo } from '../../../src/core/errors/failures';
import { callTask } from '../../../src/testing/call-task';
import { agent } from '../../support/agents';

let tasks = 0;

function execute(run: (context: RunContext) => unknown, ...agents: AnyAgent[]): Promise<unknown> {
  const name = `job-${(tasks += 1)}`;
  const task = defineTask({
    name,
    description: 'For tests',
    input: z.null(),
    run: (_none, context) => run(context),
  });
  return callTask(name, null, { config: defineTeam({ agents, tasks: [task] }), full: true });
}

const mail = agent('mail', (to) => {
  if (to === 'ada') return 'sent';
  throw ApplicationFailure.nonRetryable('No such address');
});

describe('a failure that reaches `for await`', () => {
  async function read(results: Iterable<unknown> | AsyncIterable<unknown>): Promise<unknown[]> {
    const report: unknown[] = [];
    try {
      for await (const result of results) report.push(result);
    } catch {
      report.push('caught');
    }
    return report;
  }

  async function* delegating(results: Promise<unknown>[]): AsyncIterable<unknown> {
    yield* results;
  }

  test.each<[string, (calls: Promise<unknown>[]) => Iterable<unknown> | AsyncIterable<unknown>]>([
    ['an array', (calls) => calls],
    ['derived promises', (calls) => calls.map(async (call) => String(await call))],
    ['`yield*`', delegating],
  ])('is caught with %s', async (_title, iterable) => {
    const run = ({ call }: RunContext) => read(iterable([call(mail, 'ada'), call(mail, 'bob')]));
    expect(await execute(run, mail)).toEqual(['sent', 'caught']);
  });

  test('does not excuse another failure that nothing awaits', async () => {
    const run = async ({ call }: RunContext) => [
      await read([call(mail, 'bob'), call(mail, 'eve')]),
      await call(mail, 'ada'),
    ];
    await expect(execute(run, mail)).rejects.toMatchObject({ details: { failed: { step: 'mail-2' } } });
  });

  test('fails the task if the loop passes it on to nothing', async () => {
    const run = ({ call }: RunContext) => {
      void (async () => {
        // oxlint-disable-next-line typescript/await-thenable -- the loop awaits each promise of the array.
        for await (const result of [call(mail, 'bob')]) String(result);
      })();
      return call(mail, 'ada').then(() => call(mail, 'ada'));
    };
    await expect(execute(run, mail)).rejects.toMatchObject({ type: 'StepFailed' });
  });
});

describe("the error of a call has the agent's", () => {
  const failureOf = (error: unknown): FailureInfo =>
    ((error as CadreError).details as { failed: { failure: FailureInfo } }).failed.failure;
  const throwing = (thrown: unknown) =>
    agent('charge', () => Promise.reject(thrown), { policy: { retry: { maximumAttempts: 1 } } });
  const declined = (fields: object) => Object.assign(new Error('Declined'), { name: 'CardDeclined' }, fields);
  const circular: Record<string, unknown> = {};
  circular['self'] = circular;

  test.each<[string, unknown, object]>([
    [
      'code, details and causes',
      declined({ code: 'no_funds', details: { left: 3 }, cause: declined({ code: 51, cause: 'issuer' }) }),
      {
        type: 'CardDeclined',
        code: 'no_funds',
        details: { left: 3 },
        cause: { type: 'CardDeclined', message: 'Declined', code: 51, cause: { message: 'issuer' } },
      },
    ],
    ['list of details', ApplicationFailure.nonRetryable('No', 'No', { left: 3 }), { details: [{ left: 3 }] }],
    [
      'code without large details',
      declined({ code: 1, details: 'x'.repeat(5000) }),
      { code: 1, details: { leftOut: '5002 bytes of details' } },
    ],
    [
      'code without circular details',
      declined({ code: 1, details: circular }),
      { code: 1, details: { leftOut: 'details that are not JSON' } },
    ],
  ])('%s', async (_title, error, expected) => {
    const charge = throwing(error);
    expect(await execute(({ call }) => call(charge, 1).catch(failureOf), charge)).toMatchObject(expected);
  });

  test('code after a delegating agent has passed the failure on', async () => {
    const charge = throwing(declined({ code: 'no_funds' }));
    const lead = agent('lead', (_input, { call }) => call(charge, 1));
    expect(await execute(({ call }) => call(lead, 1).catch(failureOf), lead, charge)).toMatchObject({
      code: 'no_funds',
    });
  });

  test('code also after many failures', async () => {
    const charge = throwing(declined({ code: 'no_funds', details: 'x'.repeat(1000) }));
    const run = ({ call }: RunContext) =>
      Promise.all(Array.from({ length: 22 }, () => call(charge, 1).catch(failureOf)));
    const failures = (await execute(run, charge)) as FailureInfo[];
    expect(failures.filter(({ code }) => code === 'no_funds')).toHaveLength(22);
    expect(failures.filter(({ details }) => typeof details === 'string')).toHaveLength(20);
  });
});

describe('a warning', () => {
  let warn: jest.SpyInstance;
  beforeEach(() => void (warn = jest.spyOn(process, 'emitWarning').mockImplementation()));
  afterEach(() => warn.mockRestore());

  test.each<[string, () => unknown]>([
    ['new Date()', () => new Date()],
    ['Date()', () => Date()],
    ['Date.now()', () => Date.now()],
    ['Temporal.Now.instant()', () => Temporal.Now.instant()],
    ['Temporal.Now.zonedDateTimeISO()', () => Temporal.Now.zonedDateTimeISO()],
    ['Temporal.Now.plainDateTimeISO()', () => Temporal.Now.plainDateTimeISO()],
    ['Temporal.Now.plainDateISO()', () => Temporal.Now.plainDateISO('UTC')],
    ['Temporal.Now.plainTimeISO()', () => Temporal.Now.plainTimeISO()],
    ['Math.random()', () => Math.random()],
    ['crypto.getRandomValues()', () => crypto.getRandomValues(new Uint8Array(1))],
    ['performance.now()', () => performance.now()],
    ['crypto.randomUUID()', () => crypto.randomUUID()],
    ['Date.now()', runInThisContext('() => Date.now()') as () => number],
  ])('names %s in `run` once', async (expression, read) => {
    const originals = () => [Date, Date.now, Date.prototype.constructor, Math.random, Temporal.Now.instant];
    const before = originals();
    await execute(
      ({ call }) =>
        call(mail, 'ada')
          .then(() => [read(), read()])
          .then(() => call(mail, 'ada')),
      mail,
    );
    const message = expect.stringContaining(
      `reads \`${expression}\` at test/activities/run/results.test.ts:`,
    );
    expect(warn.mock.calls).toEqual([[message, { code: 'CADRE_UNRECORDED_VALUE' }]]);
    expect(originals()).toEqual(before);
  });

  test('is not given for the recorded time, or for the clock of an agent', async () => {
    const clock = agent('clock', () => Date.now() + Math.random());
    const run = async ({ call, now }: RunContext) => {
      await call(clock, 1);
      const date = new Date(now());
      return [date instanceof Date, date.constructor === Date, Date.parse(date.toISOString()) === now()];
    };
    expect(await execute(run, clock)).toEqual([true, true, true]);
    expect(warn).not.toHaveBeenCalled();
  });

  test('is repeated in the failure of a replay', async () => {
    const echo = agent('echo', (input) => input);
    await expect(execute(({ call }) => call(echo, Math.random()), echo)).rejects.toThrow(
      /reads `Math.random\(\)` at .*a rollback does not help/,
    );
  });
});
