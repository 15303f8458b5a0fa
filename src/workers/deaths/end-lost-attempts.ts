import type { Client } from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import type { AttemptAddress } from '../../activities/attempt/scope';
import { mapConcurrently } from '../../util/map-concurrently';

const { PENDING_ACTIVITY_STATE_STARTED } = temporal.api.enums.v1.PendingActivityState;
const CONCURRENCY = 16;

/**
 * Fails the attempts of a dead worker, so that Temporal retries them at once. A token names one attempt, so a late or
 * repeated report cannot end a later one. Never rejects.
 */
export async function endLostAttempts(
  client: Client,
  attempts: readonly AttemptAddress[],
  signal: AbortSignal,
): Promise<void> {
  await mapConcurrently(attempts, CONCURRENCY, async (attempt) => {
    if (signal.aborted) return;
    // Each request adds a listener to its signal, and Node.js warns of more than ten.
    await client
      .withAbortSignal(AbortSignal.any([signal]), () => endAttempt(client, attempt))
      .catch(() => undefined);
  });
}

async function endAttempt(client: Client, { token, execution, activityId }: AttemptAddress): Promise<void> {
  const { namespace } = client.options;
  const { pendingActivities } = await client.workflowService.describeWorkflowExecution({
    namespace,
    execution,
  });
  const pending = pendingActivities.find((activity) => activity.activityId === activityId);
  // A cancelled step gets no retry, so its task needs the details of the timeout.
  if (pending?.state !== PENDING_ACTIVITY_STATE_STARTED) return;
  // Events and displays show the same failure as after the timeout, because programs recognize a kill by it.
  const failure = ApplicationFailure.create({
    type: 'TimedOut',
    message: 'Timed out: HEARTBEAT',
    nextRetryDelay: 1,
  });
  failure.stack = '';
  const { workflowId } = execution;
  await client.activity.fail(Buffer.from(token, 'base64'), failure, {
    serializationContext: { type: 'activity', namespace, activityId, workflowId, isLocal: false },
  });
  // The next workflow task would first wait for the dead worker.
  await client.workflowService.resetStickyTaskQueue({ namespace, execution });
}
