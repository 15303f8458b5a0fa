/**
 * Starts the workflow that calls `onTurnEnd`.
 *
 * 1. It starts after the turn's entry and before the record of its end. After a crash between them, the turn is still
 *    open, so it is ended again. Temporal accepts one start.
 * 2. The turn's index names it first, so that a deletion finds it.
 * 3. Its input has only ids.
 */
import { WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { reportFailedHook } from '../../../activities/hooks/hook-activities';
import { callerSpan } from '../../../client/caller-span';
import { failureInfo } from '../../../core/errors/failure-info';
import { HOOK_WORKFLOW, TURN_HOOK_MEMO, turnHookId } from '../../../core/hooks/hook-names';
import type { HookRequest, TurnEndCall } from '../../../core/hooks/hook-request';
import { taskQueue } from '../../../core/naming/names';
import { type TaskScope, fairnessOf } from '../../../core/task/task-scope';
import type { TaskState } from '../../../core/event-log/state';
import { traceMemo } from '../../../core/tracing/task-trace';
import type { EndedTurn } from '../../../core/thread/records';
import { hashOf } from '../../../core/thread/turn';
import { ownerOfRoot } from '../../../storage/owner-folder';
import { addToIndex } from '../../../storage/task-index';
import { isOutage } from '../client/dispatch-turn';
import type { TurnDependencies } from './dependencies';

/** Does nothing if the team has no such hook. Throws only in an outage, so that a refused start does not block the chat. */
export async function startTurnHook(
  key: string,
  { turn, state, at }: EndedTurn,
  task: Pick<TaskState, 'root'> & TaskScope,
  { temporal, cadre, artifacts, hasTurnHook }: TurnDependencies,
): Promise<void> {
  if (!hasTurnHook) return;
  const team = { namespace: temporal.options.namespace, cadre };
  const hook = 'onTurnEnd';
  const source = { task: turn, firstRunId: ownerOfRoot(task.root)?.run ?? '' };
  // A thread that starts again after its deletion may have a turn with the same id.
  const idempotencyKey = hashOf([turn, String(at)]);
  const request: HookRequest<TurnEndCall> = { ...source, idempotencyKey, hook, key, number: state.ended };
  await addToIndex(artifacts, { ...team, id: turn }, { kind: 'turnHook' });
  try {
    await temporal.workflow.start(HOOK_WORKFLOW, {
      workflowId: turnHookId(turn),
      taskQueue: taskQueue(cadre),
      args: [request],
      workflowIdReusePolicy: 'REJECT_DUPLICATE',
      memo: { [TURN_HOOK_MEMO]: key, ...traceMemo(callerSpan()) },
      staticSummary: `${hook} of ${turn}`,
      ...fairnessOf(task),
    });
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return;
    if (isOutage(error)) throw error;
    const { type, message } = failureInfo(error);
    await reportFailedHook(
      { ...source, failed: { hook, idempotencyKey, failure: { type, message } } },
      artifacts,
      team,
    );
  }
}
