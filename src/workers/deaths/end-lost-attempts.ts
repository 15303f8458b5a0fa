import type { Client } from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import type { AttemptAddress } from '../../activities/attempt/scope';
import { decodeArrayFromPayloads } from '../../util/sdk-internals/sdk-client';
import { valueAt } from '../../core/values/json';
import { mapConcurrently } from '../../util/map-concurrently';

const { PENDING_ACTIVITY_STATE_STARTED } = temporal.api.enums.v1.PendingActivityState;
const CONCURRENCY = 16;

/**
 * Fails the attempts of a dead worker, so that Temporal retries them at once. A token names one attempt, so a late or
 * repeated report cannot end a later one. With `mayBeCutOff`, it keeps the attempts that report a lost lock. Never rejects.
 */
export async function endLostAttempts(
  client: Client,
  attempts: readonly AttemptAddress[],
  signal: AbortSignal,
  { mayBeCutOff = false } = {},
): Promise<void> {
  await mapConcurrently(attempts, CONCURRENCY, async (attempt) => {
    if (signal.aborted) return;
    // Each request adds a listener to its signal, and Node.js warns of more than ten.
    await client
      .withAbortSignal(AbortSignal.any([signal]), () => endAttempt(client, attempt, mayBeCutOff))
      .catch(() => undefined);
  });
}

async function endAttempt(
  client: Client,
  { token, execution, activityId }: AttemptAddress,
  mayBeCutOff: boolean,
): Promise<void> {
  const { namespace } = client.options;
  const { pendingActivities } = await client.workflowService.describeWorkflowExecution({
    namespace,
    execution,
  });
  const pending = pendingActivities.find((activity) => activity.activityId === activityId);
  // A cancelled step gets no retry, so its task needs the details of the timeout.
  if (pending?.state !== PENDING_ACTIVITY_STATE_STARTED) return;
  const { workflowId } = execution;
  const serializationContext = {
    type: 'activity',
    namespace,
    activityId,
    workflowId,
    isLocal: false,
  } as const;
  if (mayBeCutOff) {
    const payloads = pending.heartbeatDetails?.payloads ?? [];
    const converter = client.options.loadedDataConverter;
    const [details] = await decodeArrayFromPayloads(converter, payloads, serializationContext);
    if (valueAt(details, ['isCutOff']) === true) return;
  }
  // Events and displays show the same failure as after the timeout, because programs recognize a kill by it.
  const failure = ApplicationFailure.create({
    type: 'TimedOut',
    message: 'Timed out: HEARTBEAT',
    nextRetryDelay: 1,
  });
  failure.stack = '';
  await client.activity.fail(Buffer.from(token, 'base64'), failure, { serializationContext });
  // The next workflow task would first wait for the dead worker.
  await client.workflowService.resetStickyTaskQueue({ namespace, execution });
}
