import type { JSX } from 'preact';
import type { TaskState } from '../../../../core/event-log/state';
import { displayStep } from '../../../../core/naming/display-names';

/** Names the effects that stay because a person has skipped their undo. */
export function SkippedUndos({ state }: { readonly state: TaskState }): JSX.Element | null {
  const steps = (state.compensations ?? []).flatMap(({ kind, step }) =>
    kind === 'skipped' ? displayStep(step) : [],
  );
  const names = [...new Set(steps), ...(state.savesUndone === 'skipped' ? ['the saved knowledge'] : [])];
  if (names.length === 0) return null;
  return (
    <p class="warning">These effects stay, because a person has skipped their undo: {names.join(', ')}.</p>
  );
}
