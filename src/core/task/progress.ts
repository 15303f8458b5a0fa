import { countOf } from '../text/count-of';
import { type TaskState, isOpen, stepState } from '../event-log/state';

/** Counts the steps of a task. Its function `run`, and calls that a fork has not repeated, do not count. */
export function progressOf(state: TaskState): { readonly done: number; readonly total: number } {
  const steps = (state.plan?.steps ?? []).filter(({ run, call }) => run === undefined && !call?.spare);
  const done = steps.filter(({ id }) => stepState(state, id).kind === 'completed');
  return { done: done.length, total: steps.length };
}

/** Returns a text such as `2 of 3 steps`, or undefined if the task has no steps. */
export function formatProgress(state: TaskState): string | undefined {
  const { done, total } = progressOf(state);
  const mayGrow = state.calls !== undefined && isOpen(state.phase);
  return total === 0 ? undefined : `${done} of ${countOf(total, 'step')}${mayGrow ? ' so far' : ''}`;
}
