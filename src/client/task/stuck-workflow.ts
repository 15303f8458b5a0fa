import type { Client } from '@temporalio/client';
import { CadreError } from '../../core/failures';
import { oneLine } from '../../core/one-line';
import { decodeOptionalFailureToOptionalError } from '../extensions/sdk-payloads';

/** Attempt of a workflow task from which the workflow counts as stuck. A lost worker causes only one more. */
export const FAILING_ATTEMPTS = 3;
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
  if ((described?.raw.pendingWorkflowTask?.attempt ?? 0) < FAILING_ATTEMPTS) return;
  const reason = await lastFailure(client, id).catch(() => undefined);
  const why = reason ? `: ${oneLine(reason, REASON_MAXIMUM_LENGTH)}` : '';
  throw new CadreError('WorkflowStuck', `The workflow of ${id} fails on its workers (${outcome})${why}`, {
    details: { task: id },
  });
}

async function lastFailure(client: Client, workflowId: string): Promise<string | null | undefined> {
  const { history } = await client.workflowService.getWorkflowExecutionHistoryReverse({
    namespace: client.options.namespace,
    execution: { workflowId },
    maximumPageSize: 20,
  });
  const failure = history?.events
    ?.map((event) => event.workflowTaskFailedEventAttributes?.failure)
    .find((one) => one?.message);
  if (!failure?.encodedAttributes) return failure?.message;
  const { loadedDataConverter, namespace } = client.options;
  const context = { type: 'workflow', namespace, workflowId } as const;
  return (await decodeOptionalFailureToOptionalError(loadedDataConverter, failure, context))?.message;
}
