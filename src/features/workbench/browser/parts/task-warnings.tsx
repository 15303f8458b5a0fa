import type { JSX } from 'preact';
import type { TaskState } from '../../../../core/event-log/state';
import { formatWarning, listResultWarnings } from '../../../../core/task/result-warnings';

export function TaskWarnings({ state }: { readonly state: TaskState }): JSX.Element | null {
  const warnings = listResultWarnings(state);
  if (warnings === undefined) return null;
  return (
    <section aria-label="Warnings">
      {warnings.map(formatWarning).map((text) => (
        <p key={text} class="warning">
          {text}
        </p>
      ))}
    </section>
  );
}
