import type { Client } from '@temporalio/client';
import { OUTAGES, SETTLE_TIME } from '../../src/util/outage-log';
import { PROBE_INTERVAL, TemporalWatch } from '../../src/workers/outages/temporal-watch';

afterEach(() => {
  jest.useRealTimers();
  delete OUTAGES.log;
});

test('an outage of Temporal and its end are logged once, and one lost probe is not', async () => {
  jest.useFakeTimers();
  const warn = jest.fn<void, [string]>();
  OUTAGES.log = { warn: (message) => warn(message) };
  const getSystemInfo = jest.fn().mockRejectedValueOnce(new Error('4 DEADLINE_EXCEEDED'));
  const run = (_limit: unknown, call: () => unknown): unknown => call();
  const client = { withDeadline: run, withAbortSignal: run, workflowService: { getSystemInfo } };
  const watch = new TemporalWatch(client as unknown as Client);
  await watch.run();
  await jest.advanceTimersByTimeAsync(3 * PROBE_INTERVAL);
  getSystemInfo.mockRejectedValue(new Error('14 UNAVAILABLE'));
  await jest.advanceTimersByTimeAsync(5 * PROBE_INTERVAL);
  getSystemInfo.mockResolvedValue({});
  await jest.advanceTimersByTimeAsync(5 * SETTLE_TIME);
  expect(warn.mock.calls.flat()).toEqual([
    'The connection to Temporal does not work: 14 UNAVAILABLE',
    'The connection to Temporal works again',
  ]);
  watch.shutdown();
  expect(jest.getTimerCount()).toBe(0);
});
