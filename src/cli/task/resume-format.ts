import type { TaskDescription } from '../../client/task/task-description';
import { needsResume } from '../../core/task/saga-resume';
import type { Output } from '../output';

/**
 * Returns advice for a task that was cut off before its steps were undone. Returns undefined if there is
 * nothing to do.
 */
export function formatResume({
  id,
  state,
  resumedAs,
}: Pick<TaskDescription, 'id' | 'state' | 'resumedAs'>): string | undefined {
  if (state.phase.kind !== 'terminated') return undefined;
  if (resumedAs !== undefined) return `It was resumed as ${resumedAs}: see cadre saga show ${resumedAs}`;
  return needsResume(state) ? `To undo or complete its steps, run cadre saga resume ${id}` : undefined;
}

/** Writes this advice below the status of a task. */
export function writeResume(
  description: Pick<TaskDescription, 'id' | 'state' | 'resumedAs'>,
  output: Output,
): void {
  const words = formatResume(description);
  if (words === undefined) return;
  output.line();
  output.line(`  → ${words}`);
}
