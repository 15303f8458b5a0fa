import type { Context, Info } from '@temporalio/activity';
import { ActivityCancellationDetails, CancelledFailure, noopMetricMeter } from '@temporalio/common';
import { DefaultLogger } from '@temporalio/worker';
import { makeNestedContext } from '../util/sdk-internals/sdk-activity';

/** An activity that runs without a worker or a server. */
export interface TestActivity {
  readonly context: Context;
  /** Cancels the activity, as its workflow would. */
  readonly cancel: () => void;
}

const TOKEN = Buffer.from('test');

const DEFAULT_INFO: Info = {
  namespace: 'test',
  activityNamespace: 'default',
  workflowNamespace: 'default',
  taskQueue: 'test',
  inWorkflow: true,
  workflowType: 'test',
  workflowExecution: { workflowId: 'test', runId: '00000000-0000-0000-0000-000000000000' },
  activityType: 'unknown',
  activityId: 'test',
  isLocal: false,
  taskToken: TOKEN,
  base64TaskToken: TOKEN.toString('base64'),
  attempt: 1,
  heartbeatDetails: undefined,
  scheduledTimestampMs: 1,
  currentAttemptScheduledTimestampMs: 1,
  startToCloseTimeoutMs: 1000,
  scheduleToCloseTimeoutMs: 1000,
};

/** Creates an activity for `callAgent` and `callTask`. It discards its heartbeats and metrics. */
export function createTestActivity(info: Partial<Info> = {}): TestActivity {
  const abort = new AbortController();
  const { promise: cancelled, reject } = Promise.withResolvers<never>();
  // An activity need not wait for its cancellation.
  cancelled.catch(() => undefined);
  const cancellation: { details?: ActivityCancellationDetails } = {};
  const context = makeNestedContext(
    // Failures are expected in tests, so only errors are logged.
    { cancelled, log: new DefaultLogger('ERROR'), metricMeter: noopMetricMeter },
    { info: { ...DEFAULT_INFO, ...info }, signal: abort.signal, onHeartbeat: () => undefined, cancellation },
  );
  const cancel = (): void => {
    cancellation.details = new ActivityCancellationDetails({ cancelRequested: true });
    abort.abort(new CancelledFailure('CANCELLED'));
    reject(abort.signal.reason);
  };
  return { context, cancel };
}
