import {
  CancellationScope,
  ParentClosePolicy,
  log,
  startChild,
  uuid4,
  workflowInfo,
} from '@temporalio/workflow';
import { type TaskScope, scopeOf } from '../../core/task/task-scope';
import { failureInfo } from '../../core/errors/failure-info';
import type { EndCall, HookRequest, QuestionCall } from '../../core/hooks/hook-request';
import { HOOK_ACTIVITIES, HOOK_WORKFLOW } from '../../core/hooks/hook-names';
import { workerHasActivity } from '../sdk-activator';
import { patched } from '../patches';
import { escapedLine } from '../../core/text/details-text';

/**
 * Returns true if the worker has the hook. A patch marker records a positive answer, so a replay does not depend on
 * the configuration, and a team without hooks records nothing. Call it at most once per hook and run.
 */
export function hasHook(hook: (QuestionCall | EndCall)['hook']): boolean {
  const activity = HOOK_ACTIVITIES[hook];
  const mayHave = workflowInfo().unsafe.isReplaying || workerHasActivity(activity);
  return mayHave && patched(activity);
}

/** Starts the workflow of a hook. Resolves when the server has it, and never rejects. */
export async function startHook(scope: TaskScope, call: QuestionCall | EndCall): Promise<void> {
  const { workflowId: task, firstExecutionRunId: firstRunId } = workflowInfo();
  const idempotencyKey = uuid4();
  const request: HookRequest = { task, firstRunId, idempotencyKey, ...scopeOf(scope), ...call };
  try {
    await CancellationScope.nonCancellable(() =>
      startChild(HOOK_WORKFLOW, {
        workflowId: `${HOOK_WORKFLOW}.${idempotencyKey}`,
        args: [request],
        parentClosePolicy: ParentClosePolicy.ABANDON,
        staticSummary: escapedLine(`${call.hook} of ${task}`),
      }),
    );
  } catch (error) {
    log.error(`The hook ${call.hook} could not be started`, { ...failureInfo(error) });
  }
}
