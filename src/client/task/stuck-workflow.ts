import type { temporal } from '@temporalio/proto';
import type { Client } from '@temporalio/client';
import { CadreError } from '../../core/errors/failures';
import { oneLine } from '../../core/text/one-line';
import { decodeOptionalFailureToOptionalError } from '../../util/sdk-internals/sdk-client';

type HistoryEvent = temporal.api.history.v1.IHistoryEvent;

/** Attempt of a workflow task from which a workflow that has failed counts as stuck. */
export const FAILING_ATTEMPTS = 3;
/** The same for a workflow whose tasks time out. Frozen workers and stalls of the server cause a few timeouts. */
const TIMED_OUT_ATTEMPTS = 10;
const REASON_MAXIMUM_LENGTH = 300;

/**
 * Throws WorkflowStuck if the workflow `id` keeps failing on its workers, for example because it cannot replay.
 * `outcome` says what happened to the caller's request.
 */
export async function throwIfStuck(client: Client, id: string, outcome: string): Promise<void> {
  // The request itself reports errors of the server.
  const described = await client.workflow
    .getHandle(id)
    .describe()
    .catch(() => undefined);
  const attempt = described?.raw.pendingWorkflowTask?.attempt ?? 0;
  if (attempt < FAILING_ATTEMPTS) return;
  const events = await readLastEvents(client, id).catch(() => []);
  // The history has only the first of several unsuccessful attempts.
  const ended = events.find(
    (one) => one.workflowTaskFailedEventAttributes ?? one.workflowTaskTimedOutEventAttributes,
  );
  if (!ended?.workflowTaskFailedEventAttributes && attempt < TIMED_OUT_ATTEMPTS) return;
  const reason = await lastFailure(client, id, events).catch(() => undefined);
  const why = reason ? `: ${oneLine(reason, REASON_MAXIMUM_LENGTH)}` : '';
  throw new CadreError('WorkflowStuck', `The workflow of ${id} fails on its workers (${outcome})${why}`, {
    details: { task: id },
  });
}

async function readLastEvents(client: Client, workflowId: string): Promise<HistoryEvent[]> {
  const { history } = await client.workflowService.getWorkflowExecutionHistoryReverse({
    namespace: client.options.namespace,
    execution: { workflowId },
    maximumPageSize: 20,
  });
  return history?.events ?? [];
}

async function lastFailure(
  client: Client,
  workflowId: string,
  events: readonly HistoryEvent[],
): Promise<string | null | undefined> {
  const failure = events
    .map((event) => event.workflowTaskFailedEventAttributes?.failure)
    .find((one) => one?.message);
  if (!failure?.encodedAttributes) return failure?.message;
  const { loadedDataConverter, namespace } = client.options;
  const context = { type: 'workflow', namespace, workflowId } as const;
  return (await decodeOptionalFailureToOptionalError(loadedDataConverter, failure, context))?.message;
}
