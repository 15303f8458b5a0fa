/** Reports the undo of a turn that has ended in its thread, so that the history and the model learn of it. */
import { proxyLocalActivities, workflowInfo } from '@temporalio/workflow';
import { TURN_UNDONE_ACTIVITY } from '../../core/naming/names';
import type { TaskState } from '../../core/event-log/state';
import type { TurnUndone } from '../../core/thread/turn';
import { isTurn } from '../../core/thread/turn-of-task';
import { patched } from '../patches';

export const { [TURN_UNDONE_ACTIVITY]: reportUndo } = proxyLocalActivities<{
  [TURN_UNDONE_ACTIVITY]: TurnUndone;
}>({
  startToCloseTimeout: '1 minute',
  retry: { initialInterval: 100, maximumInterval: '30 seconds' },
  localRetryThreshold: '1 second',
});

/** Returns true if the task resumes a turn that has steps to undo. The turn's entry cannot show that undo. */
export function undoesResumedTurn({ root, stack = [], compensations = [] }: TaskState): boolean {
  const [turn = ''] = root.split('/');
  const isResume = isTurn(turn) && workflowInfo().workflowId !== turn;
  return isResume && stack.length + compensations.length > 0 && patched('reports-resumed-undo');
}

/** Reports the end of an undo, or its start. Does nothing unless the task belongs to a turn. */
export async function notifyThread(
  { root, compensations = [], savesUndone, repeatsUndoOf }: TaskState,
  isStart = false,
): Promise<void> {
  // The thread already knows the first undo of that step, and the rest of the turn stays as it is.
  if (repeatsUndoOf !== undefined) return;
  const [turn = ''] = root.split('/');
  if (!isTurn(turn) || (isStart && !patched('announce-undo'))) return;
  await reportUndo({ turn, compensations, savesUndone, isStart });
}
