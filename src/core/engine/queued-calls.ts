/**
 * Orders the calls of tasks with `queue` within one task, which holds the key for all of them.
 *
 * 1. Such calls run one at a time, in the order in which they were made.
 * 2. Calls inside such a call use its turn, and wait only for each other.
 * 3. A call keeps its turn until its last running step has ended, also if its caller gave it up.
 */
import { callersOf, callsOf, hasEnded, isClosed, subtreeOf } from '../delegation/call-tree';
import type { Step } from '../task/plan';
import { type TaskState, stepState } from '../event-log/state';

/** Returns the ids of the calls that must not start yet. `running`: the steps that the driver works on. */
export function findBlockedCalls(state: TaskState, running: ReadonlySet<string>): Set<string> {
  const isRunning = (step: Step): boolean =>
    [step, ...subtreeOf(state, step.id)].some(({ id }) => running.has(id));
  const isOpen = ({ id }: Step): boolean =>
    !hasEnded(state, id) && !isClosed(state, id) && stepState(state, id).kind !== 'cancelled';
  const hasStarted = (step: Step): boolean =>
    isRunning(step) ||
    stepState(state, step.id).kind !== 'waiting' ||
    callsOf(state, step.id).some(({ call }) => !call?.spare);
  const findEnclosing = ({ id }: Step): string | undefined =>
    callersOf(state, id).find(({ call }) => call?.queued)?.id;

  const calls = (state.plan?.steps ?? []).filter(
    (step) => step.call?.queued && (isOpen(step) || isRunning(step)),
  );
  const taken = new Set(calls.filter(hasStarted).map(findEnclosing));
  const blocked = new Set<string>();
  for (const step of calls.filter((one) => !hasStarted(one))) {
    const enclosing = findEnclosing(step);
    if (taken.has(enclosing)) blocked.add(step.id);
    taken.add(enclosing);
  }
  return blocked;
}
