/**
 * Checks what enters and leaves the workflow sandbox. This works outside the bundle, so the same bundle runs
 * with and without keys.
 */
import type { LoadedDataConverter, ProtoFailure, SerializationContext } from '@temporalio/common';
import type { coresdk } from '@temporalio/proto';
import type { Worker } from '@temporalio/worker';
import { hideMessages } from '../../client/extensions/load-converter';
import { opaquePriority } from '../../core/naming/opaque-names';
import { findWorkflowCreator } from '../../util/sdk-internals/sdk-worker';
import type { UnreadableActivities } from './unreadable-activities';

/** Call this before the worker runs. Returns false if this version of the SDK does not allow it. */
export function guardWorkflows(
  worker: Worker,
  { payloadConverter }: LoadedDataConverter,
  encrypts: boolean,
  unreadable: UnreadableActivities,
): boolean {
  if (worker.options.workflowBundle === undefined) return true;
  const creator = findWorkflowCreator(worker);
  if (creator === undefined) return false;
  const create = creator.createWorkflow.bind(creator);
  creator.createWorkflow = async (options) => {
    const { namespace, workflowId } = options.info;
    const context: SerializationContext = { type: 'workflow', namespace, workflowId };
    const workflow = await create(options);
    const activate = workflow.activate.bind(workflow);
    workflow.activate = async (activation) => {
      if (unreadable.hasDeferred) await unreadable.throwIfUnreadable(activation);
      const completion = await activate(activation);
      if (encrypts) hideUserText(completion, (failure) => hideMessages(failure, payloadConverter, context));
      return completion;
    };
    return workflow;
  };
  return true;
}

/** Changes the fields of `completion` that contain user text and are not payloads. */
function hideUserText(
  { failed, successful }: coresdk.workflow_completion.IWorkflowActivationCompletion,
  hide: (failure: ProtoFailure) => ProtoFailure,
): void {
  if (failed?.failure) failed.failure = hide(failed.failure);
  for (const command of successful?.commands ?? []) {
    const { failWorkflowExecution: end, updateResponse: update, respondToQuery: query } = command;
    if (end?.failure) end.failure = hide(end.failure);
    if (update?.rejected) update.rejected = hide(update.rejected);
    if (query?.failed) query.failed = hide(query.failed);
    for (const start of [command.startChildWorkflowExecution, command.scheduleActivity])
      if (start?.priority) start.priority = opaquePriority(start.priority);
  }
}
