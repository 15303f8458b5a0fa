import type { TaskDescription } from '../../client/task/task-description';
import { needsResume } from '../../core/saga/saga-resume';
import type { Output } from '../../cli-kit/output';
import { formatUndo } from '../../format/undo';

/**
 * Returns advice for a task that was cut off before its steps were undone, or names the task that undoes it. Returns
 * undefined for other tasks.
 */
export function formatResume({
  id,
  state,
  resumedAs,
  undo,
}: Pick<TaskDescription, 'id' | 'state' | 'resumedAs' | 'undo'>): string | undefined {
  if (undo !== undefined)
    return `It is ${formatUndo(undo)} by ${resumedAs}: see cadre saga show ${resumedAs}`;
  if (state.phase.kind !== 'terminated') return undefined;
  if (resumedAs !== undefined) return `It was resumed as ${resumedAs}: see cadre saga show ${resumedAs}`;
  return needsResume(state) ? `To undo or complete its steps, run cadre saga resume ${id}` : undefined;
}

/** Writes this advice below the status of a task. */
export function writeResume(
  description: Pick<TaskDescription, 'id' | 'state' | 'resumedAs' | 'undo'>,
  output: Output,
): void {
  const words = formatResume(description);
  if (words === undefined) return;
  output.line();
  output.line(`  → ${words}`);
}
