/** Starts the runs of a batch's workflow, and reads how they end. */
import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  WorkflowFailedError,
  type WorkflowOptions,
} from '@temporalio/client';
import { ActivityFailure } from '@temporalio/common';
import { waitForResult } from '../../../client/event-log/waiting-reader';
import { type BatchInput, type BatchProgress, batchGoal } from '../core/batch';
import { failureInfo } from '../../../core/errors/failure-info';
import { BATCH_MEMO, BATCH_WORKFLOW } from '../../../core/naming/names';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { fairnessOf } from '../../../core/task/task-scope';
import { traceMemo } from '../../../core/tracing/task-trace';
import { callerSpan } from '../../../client/caller-span';
import { escapedLine } from '../../../core/text/details-text';

type RunOptions = Pick<WorkflowOptions, 'workflowId' | 'taskQueue' | 'workflowIdReusePolicy'>;

/** Starts a run. Returns false if one runs, or if the policy allows no other. */
export async function startRun(
  temporal: Client,
  options: RunOptions,
  ...args: [input: BatchInput, progress?: BatchProgress]
): Promise<boolean> {
  const [input] = args;
  const goal = batchGoal(input);
  try {
    await temporal.workflow.start(BATCH_WORKFLOW, {
      ...options,
      args,
      memo: { goal, [BATCH_MEMO]: input, ...traceMemo(callerSpan()) },
      staticSummary: escapedLine(goal),
      ...fairnessOf(input),
    });
    return true;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
    throw error;
  }
}

/** Waits for the end of the last run, or of `runId`. Returns its error, or undefined if it has completed. */
export async function errorOfRun(temporal: Client, id: string, runId?: string): Promise<Error | undefined> {
  try {
    await waitForResult(temporal, id, runId);
    return undefined;
  } catch (error) {
    if (!(error instanceof WorkflowFailedError)) throw error;
    const cause = (error.cause instanceof ActivityFailure ? error.cause.cause : error.cause) ?? error;
    const { type, message } = failureInfo(cause);
    return type === 'Error' ? cause : Object.assign(new Error(message, { cause }), { name: type, type });
  }
}

/** Returns the input of the last run, or undefined if `id` is not a batch. */
export async function inputOfRun(temporal: Client, id: string): Promise<BatchInput | undefined> {
  const found = await temporal.workflow.getHandle(id).describe().catch(unlessNotFound);
  return found?.memo?.[BATCH_MEMO] as BatchInput | undefined;
}

/** Returns true if the last run was asked to stop. */
export async function isCancelRequested(temporal: Client, id: string): Promise<boolean> {
  const { raw } = await temporal.workflow.getHandle(id).describe();
  return raw.workflowExtendedInfo?.cancelRequested === true;
}
