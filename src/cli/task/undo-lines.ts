/** Formats the progress of a task's compensations for `show`. */
import { type PendingStep, findPendingUndo } from '../../client/task/pending-steps';
import { formatUndoneWork } from '../../core/delegation/call-format';
import { type TaskState, isOpen, isUnwinding } from '../../core/event-log/state';
import { isLate } from '../../core/saga/compensation-stack';
import { listOpenUndos } from '../../core/saga/undo-waits';
import { listResultCompensations } from '../../core/task/replacement';
import { countOf } from '../../core/text/count-of';

/** Returns one line per early undo that has an activity. */
export function formatRunningUndos(
  state: TaskState,
  pending: readonly PendingStep[],
  formatPending: (activity: PendingStep) => string,
): string[] {
  return listOpenUndos(state).flatMap((undo) => {
    const activity = undo.kind === 'running' ? findPendingUndo(pending, undo) : undefined;
    if (activity === undefined) return [];
    const subject = `${isLate(state, undo) ? 'late undo' : 'undo'} of ${formatUndoneWork(state, undo)}`;
    return [`${subject}: ${formatPending(activity)}`];
  });
}

/** Returns the number of undone steps as a text, or undefined if there is nothing to count. */
export function formatUndoCount(state: TaskState): string | undefined {
  const { phase, compensations, stack = [] } = state;
  if (compensations === undefined) return undefined;
  // The undo of a replaced agent is a note of its step.
  if (phase.kind === 'completed' && listResultCompensations(state).length === 0) return undefined;
  const undone = compensations.filter(({ kind }) => kind === 'undone').length;
  const keepsOtherWork = !isUnwinding(state) && (isOpen(phase) || phase.kind === 'completed');
  return keepsOtherWork
    ? `failed work undone: ${countOf(undone, 'step')}`
    : `undone: ${undone} of ${countOf(stack.length, 'step')}`;
}
