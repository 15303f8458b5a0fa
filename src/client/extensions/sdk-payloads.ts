/** The Temporal SDK's functions that load converters and decode payloads. They have no public form. */
export {
  decodeArrayFromPayloads,
  decodeMapFromPayloads,
  decodeOptionalFailureToOptionalError,
  extstoreInboundOptions,
  isLoadedDataConverter,
  loadDataConverter,
  visit,
  walkGetWorkflowExecutionHistoryResponse,
  walkWorkflowActivation,
} from '@temporalio/common/lib/internal-non-workflow/index';
