/** Keeps the note of the records of failed work, for the attempt after a retry or a resume. */
import type { FailureType } from '../../errors/failures';
import type { TaskEvent } from '../event';
import { type TaskState, stepState, undoStep } from '../state';
import type { Put } from './changes';

/** Returns the state with the change that `event` makes to {@link TaskState.recorded}. Apply it before the other changes. */
export function withRecorded(state: TaskState, event: TaskEvent, put: Put): TaskState {
  if (event.type === 'stepFailed' || event.type === 'stepParked' || event.type === 'compensationFailed') {
    if (event.recorded === undefined) return state;
    const id = event.type === 'compensationFailed' ? undoStep(event.step) : event.step;
    return { ...state, recorded: put(state.recorded, id, event.recorded) };
  }
  if (state.recorded === undefined) return state;
  if (event.type === 'stepCompleted') return without(state, event.step);
  if (event.type === 'compensated') return without(state, undoStep(event.step));
  // A person who decides about missing records accepts their loss. Any other retry is still checked.
  if (event.type === 'stepResolved' && lacksRecords(stepState(state, event.step)))
    return without(state, event.step);
  const isAccepted =
    event.type === 'compensationResolved' &&
    event.how !== 'release' &&
    state.compensations?.some((one) => one.step === event.step && lacksRecords(one)) === true;
  return isAccepted ? without(state, undoStep(event.step)) : state;
}

function lacksRecords(work: {
  readonly kind: string;
  readonly failure?: { readonly type: string };
}): boolean {
  return work.failure?.type === ('RecordsMissing' satisfies FailureType);
}

function without(state: TaskState, id: string): TaskState {
  const { recorded: { [id]: _gone, ...others } = {}, ...rest } = state;
  return Object.keys(others).length === 0 ? rest : { ...rest, recorded: others };
}
