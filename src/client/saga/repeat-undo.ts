/** Starts the second undo of a step. See `core/saga/repeated-undo.ts`. */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import type { TaskState } from '../../core/event-log/state';
import { SAGA_WORKFLOW, UNDO_MEMO, repeatedUndoId, taskQueue } from '../../core/naming/names';
import { type LateAttempt, makeRepeatedUndoState, mayRepeatUndo } from '../../core/saga/repeated-undo';
import type { Resume } from '../../core/task/resume-input';
import { fairnessOf } from '../../core/task/task-scope';
import { oneLine } from '../../core/text/one-line';
import { unlessNotFound } from '../connection/grpc-status';
import { lastState } from '../task/last-state';
import { startTaskWorkflow } from '../task/start-workflow';
import { describeResumes } from '../task/undo-status';

const GOAL_MAXIMUM_LENGTH = 200;

/** Returns the id of the task that undoes the attempt. Undefined if no history shows an undo to repeat. */
export async function repeatUndo(
  client: Client,
  cadre: string,
  { workflowId, runId }: { readonly workflowId: string; readonly runId: string },
  late: LateAttempt,
): Promise<string | undefined> {
  const last = (await describeResumes(client, workflowId)).at(-1)?.workflowId ?? workflowId;
  const state = await lastState(client, last).catch(unlessNotFound);
  // A newer task may have the same id.
  if (state === undefined || !late.action.startsWith(state.root) || !mayRepeatUndo(state, late))
    return undefined;
  const goal = oneLine(`Undo ${late.step} again: ${state.goal}`, GOAL_MAXIMUM_LENGTH);
  for (let number = 1; ; number += 1) {
    const id = repeatedUndoId(workflowId, number);
    const resume: Resume<TaskState> = {
      snapshot: makeRepeatedUndoState(state, late, number),
      origin: { kind: 'terminated', workflowId, runId, at: Date.now() },
      overrides: {},
    };
    try {
      await startTaskWorkflow(client, SAGA_WORKFLOW, {
        workflowId: id,
        taskQueue: taskQueue(cadre),
        args: [resume],
        memo: { goal, [UNDO_MEMO]: true },
        staticSummary: goal,
        ...fairnessOf(state),
      });
      return id;
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
  }
}
