import type { Client } from '@temporalio/client';
import { msToTs } from '@temporalio/common/lib/time';
import { Heartbeat } from '../../src/activities/attempt/heartbeat';
import { isUndisturbed as askTemporal } from '../../src/activities/attempt/is-undisturbed';
import { DEFAULT_HEARTBEAT_TIMEOUT, MODEL_HEARTBEAT_TIMEOUT } from '../../src/core/attempt/policy';

const HOUR = 3_600_000;
const started: Heartbeat[] = [];
beforeEach(() => jest.useFakeTimers({ now: 0 }));
afterEach(() => {
  for (const one of started.splice(0)) one.stop();
  jest.useRealTimers();
});

const pass = (ms: number) => jest.advanceTimersByTimeAsync(ms);

function start(heartbeatTimeout = DEFAULT_HEARTBEAT_TIMEOUT, answer = async () => true) {
  const beats: number[] = [];
  const checks: number[] = [];
  const isUndisturbed = () => {
    checks.push(Date.now());
    return answer();
  };
  const scope = { heartbeatTimeout, heartbeat: () => beats.push(Date.now()), isUndisturbed };
  const heartbeat = new Heartbeat(scope, undefined, undefined, 'regularly');
  started.push(heartbeat);
  return { heartbeat, beats, checks };
}

test.each([
  [1000, 400, 0],
  [5000, 2000, 0],
  [DEFAULT_HEARTBEAT_TIMEOUT, 4000, 1],
  [MODEL_HEARTBEAT_TIMEOUT, 20_000, 9],
  [80_000, 32_000, 15],
])('a timeout of %i ms needs a heartbeat every %i ms, with %i checks between', async (timeout, ms, count) => {
  const { beats, checks } = start(timeout);
  await pass(2 * ms);
  expect(beats).toEqual([ms, 2 * ms]);
  expect(checks).toHaveLength(2 * count);
});

test('hundreds of attempts send only their heartbeats, and check again when the others end', async () => {
  const others = Array.from({ length: 300 }, () => start().heartbeat);
  const { beats, checks } = start();
  await pass(4000);
  for (const other of others) other.stop();
  await pass(8000);
  expect(beats).toEqual([4000, 8000, 12_000]);
  expect(checks).toEqual([10_000]);
});

test('a check without an answer does not delay the heartbeats', async () => {
  const { beats } = start(DEFAULT_HEARTBEAT_TIMEOUT, () => new Promise(() => undefined));
  await pass(8000);
  expect(beats).toEqual([4000, 8000]);
});

test('the first timer after a blocked event loop sends the overdue heartbeat', () => {
  const { beats, checks } = start();
  const now = jest.spyOn(performance, 'now').mockReturnValue(8500);
  jest.advanceTimersByTime(2000);
  now.mockRestore();
  expect([beats.length, checks.length]).toEqual([1, 0]);
});

test('the result of a write reaches Temporal at the next check', async () => {
  const { heartbeat, beats } = start(HOUR);
  heartbeat.writeBegins('book');
  heartbeat.callRecorded('search', []);
  await pass(9000);
  heartbeat.callRecorded('book', []);
  await pass(9000);
  expect(beats).toEqual([10_000]);
});

test.each([
  ['an effect', 2000, { effect: { name: 'pay', settled: true as const } }],
  ['a model call', 32_000, { calls: 1 }],
])('the record of %s reaches Temporal after %i ms, whatever the timeout', async (_, ms, fields) => {
  const { heartbeat, beats } = start(HOUR);
  heartbeat.noteRecords({ of: 'a', ...fields });
  await pass(100_000);
  expect(beats).toEqual([ms]);
});

test('a heartbeat after the end of an attempt starts no timer', async () => {
  const { heartbeat, beats } = start();
  heartbeat.stop();
  heartbeat.send();
  await pass(20_000);
  expect(beats).toHaveLength(1);
});

function toClient(describeWorkflowExecution: () => Promise<unknown>): Client {
  return {
    options: { namespace: 'default' },
    withDeadline: (_: number, request: () => unknown) => request(),
    workflowService: { describeWorkflowExecution },
  } as unknown as Client;
}

describe('the attempts of a task share a check', () => {
  const listing = (fields: object) => async () => ({
    pendingActivities: ['a', 'b'].map((activityId) => ({ activityId, attempt: 1, state: 2, ...fields })),
  });

  test.each<[string, () => Promise<unknown>, number[]]>([
    ['that shows no news', listing({}), []],
    ['that shows later attempts', listing({ attempt: 2 }), [2000]],
    [
      'that shows a closed task',
      async () => ({ ...(await listing({})()), workflowExecutionInfo: { closeTime: {} } }),
      [2000],
    ],
    ['that is refused', () => Promise.reject(new Error('PERMISSION_DENIED')), [2000]],
    ['that is not answered', () => new Promise(() => undefined), [3000]],
  ])('%s', async (runId, answer, expected) => {
    const describeWorkflowExecution = jest.fn(answer);
    const client = toClient(describeWorkflowExecution);
    const workflowExecution = { workflowId: 'task', runId };
    const attempts = ['a', 'b'].map((activityId) =>
      start(HOUR, () => askTemporal(client, { workflowExecution, activityId, attempt: 1 }, 0)),
    );
    await pass(3500);
    expect(attempts.map(({ beats }) => beats)).toEqual([expected, expected]);
    expect(describeWorkflowExecution).toHaveBeenCalledTimes(1);
  });
});

test.each([
  ['arrives', 0, [20_000, 40_000]],
  ['is lost', 1, [20_000, 22_000, 42_000]],
])(
  "a model agent's heartbeat is repeated only if needed: the first one %s",
  async (runId, lost, expected) => {
    // The server's clock is an hour behind.
    const toServerTime = (ms: number) => msToTs(ms + HOUR);
    jest.setSystemTime(2 * HOUR);
    const sent = (): number[] => beats.map((time) => time - 2 * HOUR);
    const describeWorkflowExecution = async () => {
      const received = sent().slice(lost).at(-1);
      const lastHeartbeatTime = received && toServerTime(received);
      const times = { lastStartedTime: toServerTime(0), lastHeartbeatTime };
      return { pendingActivities: [{ activityId: 'a', attempt: 1, state: 2, ...times }] };
    };
    const client = toClient(describeWorkflowExecution);
    const workflowExecution = { workflowId: 'task', runId };
    const info = {
      workflowExecution,
      activityId: 'a',
      attempt: 1,
      heartbeatTimeoutMs: MODEL_HEARTBEAT_TIMEOUT,
    };
    const { beats } = start(MODEL_HEARTBEAT_TIMEOUT, () => askTemporal(client, info, 0));
    await pass(43_000);
    expect(sent()).toEqual(expected);
  },
);
