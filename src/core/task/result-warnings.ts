import type { TaskState } from '../event-log/state';
import { displayStep } from '../naming/display-names';
import type { TaskWarning } from './task-warning';
import { warningsField } from './warnings';

/** Returns the warnings that belong to a task's result. Undefined after a clean run, and if the task has no result. */
export function listResultWarnings(state: TaskState): readonly TaskWarning[] | undefined {
  if (state.phase.kind !== 'completed') return undefined;
  // An execution that undoes a completed task also completes.
  if (state.takenBack) return undefined;
  return warningsField(state).warnings;
}

/** Returns a warning as a sentence for a person. */
export function formatWarning({ step, message }: TaskWarning): string {
  return `Step ${displayStep(step)}: ${message}.`;
}
