/**
 * Asks Temporal whether an attempt may continue. Unlike a heartbeat, this writes nothing and is no billed action.
 * The answer only decides whether to send a heartbeat. The SDK aborts the attempt after the answer to that heartbeat.
 */
import type { Info } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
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

/** Returns false if a heartbeat may bring news, such as a cancellation, or if Temporal does not answer. Never rejects. */
export async function isUndisturbed(
  client: Client,
  { workflowExecution, activityId, attempt }: Pick<Info, 'workflowExecution' | 'activityId' | 'attempt'>,
): Promise<boolean> {
  if (workflowExecution === undefined) return false;
  const pending = await within(shareRequest(client, workflowExecution), ANSWER_TIME);
  if (pending === LATE) return false;
  const own = pending.find((activity) => activity.activityId === activityId && activity.attempt === attempt);
  return Number(own?.state) === STARTED;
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
