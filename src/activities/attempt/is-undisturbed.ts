/**
 * Asks Temporal whether an attempt may continue. Unlike a heartbeat, this writes nothing and is no billed action.
 * The answer only decides whether to send a heartbeat. The SDK aborts the attempt after the answer to that heartbeat.
 */
import type { Info } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { heartbeatIntervalOf } from '../../core/attempt/heartbeat-interval';
import { tsToMs } from '../../core/time/sdk-time';
import { LATE, within } from '../../util/waiting';

type PendingActivity = temporal.api.workflow.v1.IPendingActivityInfo;
type Execution = NonNullable<Info['workflowExecution']>;

/** `PENDING_ACTIVITY_STATE_STARTED`. A request to cancel or to pause has another state. */
const STARTED = 2;
/** Time in ms for which the attempts of one task share an answer, which lists them all. */
const SHARED_FOR = 500;
/** Time in ms after which a request counts as refused. The SDK silently repeats one that exceeds a rate limit. */
const ANSWER_TIME = 1000;

/** Open and recent requests, by the id of the run. */
const requests = new Map<string, Promise<readonly PendingActivity[]>>();

/**
 * Returns false if a heartbeat may bring news, such as a cancellation, if the last one was lost, or if Temporal does not
 * answer. Never rejects. `startedAt`: `performance.now()` at the start of the attempt.
 */
export async function isUndisturbed(
  client: Client,
  info: Pick<Info, 'workflowExecution' | 'activityId' | 'attempt' | 'heartbeatTimeoutMs'>,
  startedAt: number,
): Promise<boolean> {
  const { workflowExecution, activityId, attempt, heartbeatTimeoutMs = Infinity } = info;
  if (workflowExecution === undefined) return false;
  const pending = await within(shareRequest(client, workflowExecution), ANSWER_TIME);
  if (pending === LATE) return false;
  const own = pending.find((activity) => activity.activityId === activityId && activity.attempt === attempt);
  if (own !== undefined && measureSilence(own, startedAt) > heartbeatIntervalOf(heartbeatTimeoutMs))
    return false;
  return Number(own?.state) === STARTED;
}

/** Returns the ms since Temporal received a heartbeat. It compares durations, because the two clocks may differ. */
function measureSilence({ lastStartedTime, lastHeartbeatTime }: PendingActivity, startedAt: number): number {
  if (!lastStartedTime) return 0;
  const untilHeartbeat = tsToMs(lastHeartbeatTime ?? lastStartedTime) - tsToMs(lastStartedTime);
  // A retry still has the heartbeat of the attempt before it.
  return performance.now() - startedAt - Math.max(0, untilHeartbeat);
}

function shareRequest(client: Client, execution: Execution): Promise<readonly PendingActivity[]> {
  const { runId } = execution;
  const shared = requests.get(runId);
  if (shared !== undefined) return shared;
  const request = listPending(client, execution).catch(() => []);
  requests.set(runId, request);
  void request.then(() => setTimeout(() => requests.delete(runId), SHARED_FOR).unref());
  return request;
}

async function listPending(client: Client, execution: Execution): Promise<readonly PendingActivity[]> {
  const { namespace } = client.options;
  const found = await client.withDeadline(Date.now() + ANSWER_TIME, () =>
    client.workflowService.describeWorkflowExecution({ namespace, execution }),
  );
  // A server may still list the activities of a terminated task.
  return found.workflowExecutionInfo?.closeTime ? [] : found.pendingActivities;
}
