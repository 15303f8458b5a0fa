/** The error of a task or a step, or a link to the step that shows it. */
import type { JSX } from 'preact';
import { fixFor } from '../../../../core/errors/failures';
import type { TaskState } from '../../../../core/event-log/state';
import { displayMessage, displayStep } from '../../../../core/naming/display-names';
import { causingStep } from '../../../../core/source/causing-step';
import { lastSource } from '../../../../core/source/error-source';
import {
  type ErrorPlaces,
  readStepFailure,
  readTaskFailure,
  splitError,
} from '../../../../format/error-places';
import type { TaskModel } from '../data/task-model';
import { Failure, Source } from './failure';

interface RunFailureProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  readonly onSelect: (step: string) => void;
}

export function TaskFailure({
  model,
  state,
  places,
  onSelect,
}: RunFailureProps & { readonly places: ErrorPlaces }): JSX.Element | null {
  const failure = readTaskFailure(state);
  if (failure === undefined) return null;
  const { cause } = splitError(state, failure.message);
  if (cause !== undefined && places.get(cause) !== 'task')
    return <CauseLink subject="The task" cause={cause} onSelect={onSelect} />;
  const { type, short } = failure;
  // The advice for a failed step is to look at it, which this view does.
  const fix = type === 'StepFailed' ? undefined : fixFor(type, { task: model.id, short });
  const message = displayMessage(failure.message, model.id);
  const step = causingStep(state);
  return <Failure failure={{ type, message, fix, source: step && lastSource(model.events, step) }} />;
}

interface StepFailureProps extends RunFailureProps {
  readonly step: string;
  /** True if the top of the page has the message. It may lack the type and the source. */
  readonly isAbove?: boolean;
}

export function StepFailure({ model, state, step, isAbove, onSelect }: StepFailureProps): JSX.Element | null {
  const failure = readStepFailure(state, step);
  if (failure === undefined) return null;
  const { own, cause = step } = splitError(state, failure.message, step);
  if (own === undefined) return <CauseLink subject="This step" cause={cause} onSelect={onSelect} />;
  const { type } = failure;
  const fix = fixFor(type, { task: model.id, step });
  const source = lastSource(model.events, step, failure);
  if (isAbove)
    return (
      <>
        <p>
          <strong>{type}</strong>: see the message above.
        </p>
        <Source source={source} />
      </>
    );
  return <Failure failure={{ type, message: displayMessage(own, model.id), fix, source }} />;
}

interface CauseLinkProps extends Pick<RunFailureProps, 'onSelect'> {
  readonly subject: string;
  readonly cause: string;
}

function CauseLink({ subject, cause, onSelect }: CauseLinkProps): JSX.Element {
  return (
    <p>
      {subject} failed because of{' '}
      <button type="button" class="quiet" onClick={() => onSelect(cause)}>
        {displayStep(cause)}
      </button>
    </p>
  );
}
