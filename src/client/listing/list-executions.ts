/**
 * Lists workflows. The SDK's list ends at the first memo that it cannot decode, such as one with another key. This list
 * marks that task and continues.
 */
import type { Client, ListOptions, WorkflowClient, WorkflowExecutionInfo } from '@temporalio/client';
import type { LoadedDataConverter, Payload } from '@temporalio/common';
import type { CadreError } from '../../core/errors/failures';
import { SERVICE_WORKFLOWS } from '../../core/naming/names';
import { decodeMapFromPayloads, withDataConverter } from '../../util/sdk-internals/sdk-client';
import { orUnreadable } from './unreadable-task';

export interface ListedExecution extends WorkflowExecutionInfo {
  /** Present if fields of the memo cannot be decoded. Their value is then the text `(unreadable)`. */
  readonly unreadable?: CadreError;
}

const UNREADABLE_FIELD = '(unreadable)';

/** Throws if the memo of a service workflow cannot be decoded, because it is the state of a breaker, budget or lock. */
export async function* listExecutions(client: Client, options: ListOptions): AsyncGenerator<ListedExecution> {
  for await (const execution of withoutDecoding(client).list(options))
    yield execution.memo === undefined ? execution : await decodeMemo(client, execution);
}

/** Returns a view of the workflow client whose converter decodes nothing. */
function withoutDecoding({ workflow, options: { loadedDataConverter } }: Client): WorkflowClient {
  const converter: LoadedDataConverter = {
    ...loadedDataConverter,
    payloadCodecs: [],
    payloadConverter: { toPayload: () => ({}), fromPayload: () => undefined as never },
  };
  return withDataConverter(workflow, converter);
}

async function decodeMemo(client: Client, execution: WorkflowExecutionInfo): Promise<ListedExecution> {
  const { loadedDataConverter, namespace } = client.options;
  const context = { type: 'workflow', namespace, workflowId: execution.workflowId } as const;
  const memo: Record<string, unknown> = {};
  let unreadable: CadreError | undefined;
  for (const [name, payload] of Object.entries<Payload>(execution.raw.memo?.fields ?? {})) {
    const read = await orUnreadable(() =>
      decodeMapFromPayloads(loadedDataConverter, { value: payload }, context),
    );
    memo[name] = 'error' in read ? UNREADABLE_FIELD : read.value?.['value'];
    if ('error' in read) unreadable ??= read.error;
  }
  if (unreadable === undefined) return { ...execution, memo };
  if (SERVICE_WORKFLOWS.includes(execution.type)) throw unreadable;
  return { ...execution, memo, unreadable };
}
