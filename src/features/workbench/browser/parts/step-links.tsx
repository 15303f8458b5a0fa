import type { JSX } from 'preact';
import { displayStep } from '../../../../core/naming/display-names';
import type { Step } from '../../../../core/task/plan';
import type { TaskState } from '../../../../core/event-log/state';
import { Badge, stepLook } from './tone';

interface StepLinksProps {
  readonly title: string;
  readonly state: TaskState;
  readonly steps: readonly Step[];
  readonly onSelect: (step: string) => void;
}

/** A list of related steps with their states. A click opens a step. */
export function StepLinks({ title, state, steps, onSelect }: StepLinksProps): JSX.Element | null {
  if (steps.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <ul class="step-links" aria-label={title}>
        {steps.map(({ id }) => (
          <li key={id}>
            <button type="button" onClick={() => onSelect(id)}>
              {displayStep(id)}
            </button>
            <Badge {...stepLook(state, id)} />
          </li>
        ))}
      </ul>
    </>
  );
}
