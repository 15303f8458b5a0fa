import { ApplicationFailure, CancelledFailure, executeChild, isCancellation } from '@temporalio/workflow';
import {
  MAP_LOST,
  type MapOutcome,
  type MapRequest,
  mapBatchId,
  mapWorkflowId,
} from '../../core/delegation/map';
import type { Envelope } from '../../core/attempt/envelope';
import { MAP_WORKFLOW } from '../../core/naming/names';
import { fairnessOf } from '../../core/task/task-scope';

/** Runs or undoes the rows of a `map`. The log reads this child workflow like an activity, with the same errors. */
export async function runMap(envelope: Envelope, request: MapRequest): Promise<MapOutcome> {
  try {
    return await executeChild<(envelope: Envelope, request: MapRequest) => Promise<MapOutcome>>(
      MAP_WORKFLOW,
      {
        workflowId: mapWorkflowId(mapBatchId(request, envelope)),
        args: [envelope, request],
        workflowIdReusePolicy: 'ALLOW_DUPLICATE',
        // This frees the id for the resume of a terminated task. The batch is only asked to stop.
        parentClosePolicy: 'TERMINATE',
        cancellationType: 'WAIT_CANCELLATION_COMPLETED',
        ...fairnessOf(envelope),
      },
    );
  } catch (error) {
    if (isCancellation(error)) throw new CancelledFailure('CANCELLED');
    throw ApplicationFailure.nonRetryable(MAP_LOST.message, MAP_LOST.type);
  }
}
