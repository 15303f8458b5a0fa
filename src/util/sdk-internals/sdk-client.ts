/** The Temporal SDK's functions that load converters and decode payloads. They have no public form. */
import type { ExternalStorage } from '@temporalio/common';
import * as internal from '@temporalio/common/lib/internal-non-workflow/index';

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

/** Returns the options with which `visit` reads payloads from an external storage. Absent since SDK 1.27. */
export const { extstoreInboundOptions } = internal as {
  extstoreInboundOptions?: (storage: ExternalStorage) => internal.VisitOptions<void>;
};
