/**
 * The private API of Temporal's SDK that clients use. Workers use it too. This folder is the only place in Node code with
 * such API; `workflows/sdk-activator.ts` is the one for workflows.
 *
 * 1. Each file of the folder loads only its own packages of the SDK, so that a client needs no native code.
 * 2. A worker checks the members at its start (`workers/checks/check-sdk-members.ts`). Add each new one there.
 */
import { type ConnectionLike, InternalConnectionLikeSymbol, type WorkflowClient } from '@temporalio/client';
import type { ExternalStorage, LoadedDataConverter } from '@temporalio/common';
import * as internal from '@temporalio/common/lib/internal-non-workflow/index';
import { historyFromJSON, historyToJSON } from '@temporalio/common/lib/proto-utils';

export {
  decodeArrayFromPayloads,
  decodeMapFromPayloads,
  decodeOptionalFailureToOptionalError,
  isLoadedDataConverter,
  loadDataConverter,
  visit,
  walkGetWorkflowExecutionHistoryResponse,
  walkWorkflowActivation,
} from '@temporalio/common/lib/internal-non-workflow/index';
// Not a re-export, which would load the JSON converters with this module.
export { historyFromJSON, historyToJSON };

/** Returns the options with which `visit` reads payloads from an external storage. Absent since SDK 1.27. */
export const { extstoreInboundOptions } = internal as {
  extstoreInboundOptions?: (storage: ExternalStorage) => internal.VisitOptions<void>;
};

/** The mark by which `instanceof` recognises a `ServiceError`. */
export const SERVICE_ERROR = Symbol.for('__temporal_isServiceError');

/** Returns true for the connection of a worker in this process. That worker can start new workflows at once. */
export function supportsEagerStart(connection: ConnectionLike): boolean {
  type Internal = { readonly [InternalConnectionLikeSymbol]?: { readonly supportsEagerStart?: boolean } };
  return (connection as Internal)[InternalConnectionLikeSymbol]?.supportsEagerStart === true;
}

/** Returns a view of a workflow client with another converter. */
export function withDataConverter(client: WorkflowClient, converter: LoadedDataConverter): WorkflowClient {
  return Object.create(client, { dataConverter: { value: converter } }) as WorkflowClient;
}

/** Returns true if the SDK has the symbol that {@link supportsEagerStart} reads. */
export function hasConnectionSymbol(): boolean {
  return typeof InternalConnectionLikeSymbol === 'symbol';
}
