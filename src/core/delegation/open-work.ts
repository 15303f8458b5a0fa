/** Reads from a task's state whether a completed step has left work unfinished. */
import { type TaskState, stepState } from '../event-log/state';
import type { Step } from '../task/plan';
import { callsOf, isHandoff, wasUnfinished } from './call-tree';

/** Includes the step's handoffs and the calls of its code. A model has already judged the work of its delegates. */
export function hasOpenWork(state: TaskState, { id }: Step): boolean {
  const now = stepState(state, id);
  if (now.kind !== 'completed') return false;
  const sources = callsOf(state, id).filter((step) => isHandoff(step) || step.call?.place === undefined);
  const counted = sources.filter((step) => !step.call?.spare && !wasUnfinished(state, step.id));
  return now.report?.unfinished === true || counted.some((step) => hasOpenWork(state, step));
}
