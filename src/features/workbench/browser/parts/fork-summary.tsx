import type { JSX } from 'preact';
import type { ForkPreview } from '../../../../client/task/fork';
import { displayStep } from '../../../../core/naming/display-names';
import { countOf } from '../../../../core/text/count-of';

const NAMES_SHOWN = 20;

interface ForkSummaryProps {
  readonly preview: ForkPreview;
  /** The steps that the original has called after the fork's event. */
  readonly later: readonly string[];
}

/** Lists the steps that a fork reuses and runs. */
export function ForkSummary({ preview, later }: ForkSummaryProps): JSX.Element {
  const { shared, sharedEffects, continued, runs, undone, repeated } = preview;
  return (
    <ul aria-label="Steps of the fork">
      <li>
        {shared.length === 0
          ? 'Reuses no output.'
          : `Reuses the outputs of ${countOf(shared.length, 'completed step')}: ${names(shared)}.`}
      </li>
      {sharedEffects.length > 0 && (
        <li>Neither repeats nor undoes the effects of: {names(sharedEffects)}.</li>
      )}
      <li>
        Runs {countOf(runs.length + later.length, 'step')}
        {later.length > 0 && ' if it makes the same calls as this task'}: {names([...runs, ...later])}.
      </li>
      {continued.length > 0 && (
        <li>
          Keeps the model calls and tool results that still hold, unless you change the goal or the step:{' '}
          {names(continued)}.
        </li>
      )}
      {undone.length > 0 && <li>Repeats steps that were undone later: {names(undone)}.</li>}
      {repeated.length > 0 && (
        <li class="warning">
          Repeats steps that already started and were not undone: {names(repeated)}. It asks for approval
          before it repeats an effect, such as a payment.
        </li>
      )}
      {preview.isOriginalOpen && (
        <li class="warning">
          The original task may still make the same writes, so the fork asks for approval before each write.
        </li>
      )}
    </ul>
  );
}

function names(steps: readonly string[]): string {
  const more = steps.length > NAMES_SHOWN ? ` and ${steps.length - NAMES_SHOWN} more` : '';
  return `${steps
    .slice(0, NAMES_SHOWN)
    .map((step) => displayStep(step))
    .join(', ')}${more}`;
}
