import { Context } from '@temporalio/activity';
import { ActivityCancellationDetails, ApplicationFailure } from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import type { Envelope } from '../../src/core/attempt/envelope';
import { logAttempts } from '../../src/workers/telemetry/log-attempts';

const LIMIT = 60_000;
const ENVELOPE: Envelope = { root: 'task/run', step: 'pay', kind: 'act', term: 1, version: 1 };
const TIMED_OUT = ['pay: An attempt has timed out'];

interface Script {
  readonly lasts: number;
  readonly abort?: 'timedOut' | 'notFound' | 'cancelRequested';
  readonly throws?: true;
}

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test.each<[Script, string[]]>([
  [{ lasts: 1 }, []],
  [{ lasts: 1, throws: true }, ['pay: Activity failed']],
  [{ lasts: LIMIT + 1 }, TIMED_OUT],
  [{ lasts: LIMIT + 1, throws: true }, TIMED_OUT],
  [{ lasts: LIMIT + 1, abort: 'timedOut' }, TIMED_OUT],
  [{ lasts: 1, abort: 'timedOut' }, TIMED_OUT],
  [{ lasts: LIMIT - 100, abort: 'notFound' }, TIMED_OUT],
  [{ lasts: 1, abort: 'notFound' }, []],
  [{ lasts: 1, abort: 'cancelRequested' }, []],
])('the attempt %j leaves the warnings %j', async ({ lasts, abort, throws }, expected) => {
  const lines: string[] = [];
  const logger = new DefaultLogger('WARN', ({ message, meta }) => {
    lines.push(`${meta?.['step']}: ${message}`);
  });
  const info = { startToCloseTimeoutMs: LIMIT, scheduleToCloseTimeoutMs: 0 };
  const environment = new MockActivityEnvironment(info, { logger, interceptors: [logAttempts] });
  const attempt = async (_envelope: Envelope): Promise<void> => {
    jest.advanceTimersByTime(lasts);
    if (abort) environment.cancel('CANCELLED', new ActivityCancellationDetails({ [abort]: true }));
    Context.current().cancellationSignal.throwIfAborted();
    if (throws) throw ApplicationFailure.create({ message: 'Busy' });
  };
  await environment.run(attempt, ENVELOPE).catch(() => undefined);
  jest.runAllTimers();
  expect(lines).toEqual(expected);
});
