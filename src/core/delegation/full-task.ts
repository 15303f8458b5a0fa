/**
 * The wait of a task that has no room for more steps. A failure would undo work that is not at fault.
 *
 * 1. The caller that has reached the limit is parked, whether it is `run`, a called task or an agent.
 * 2. `skip` ends the outermost caller above it, and all unfinished callers below that one. No code continues with a
 *    missing result, and all completed calls stay.
 */
import type { FailureInfo, FailureType } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import { type TaskState, planStep, stepState } from '../event-log/state';
import type { Step } from '../task/plan';
import { omitUndefined } from '../values/omit-undefined';
import { callersOf, callsOf, hasEnded, isClosed, subtreeOf } from './call-tree';

export function isTaskFull({ type }: FailureInfo): boolean {
  return type === ('TaskFull' satisfies FailureType);
}

/** Returns true if `step` is parked because its task has no room. */
export function waitsAtLimit(state: TaskState, step: string): boolean {
  const now = stepState(state, step);
  return now.kind === 'parked' && isTaskFull(now.failure);
}

/** Returns a step that must end before the work can be kept. A cancellation would undo it with its calls or rows. */
export function findRunningStep(state: TaskState, parked: string): string | undefined {
  const running = ['scheduled', 'voting', 'arbitrating'];
  return listOpenSteps(state, parked).find(({ id }) => running.includes(stepState(state, id).kind))?.id;
}

/** Returns the events with which a person keeps the work around the parked `step`. */
export function keepEvents(
  state: TaskState,
  { step: parked, note, by }: { readonly step: string; readonly note: string; readonly by?: string },
): TaskEvent[] {
  const decided = { how: 'skip', note, ...omitUndefined({ by }), atLimit: true } as const;
  const callers = listOpenSteps(state, parked).filter(
    ({ id }) => waitsAtLimit(state, id) || callsOf(state, id).length > 0,
  );
  // The end of a caller would cancel its open calls, so those end first.
  return callers.toReversed().map(({ id }): TaskEvent => ({ type: 'stepResolved', step: id, ...decided }));
}

/** Returns the unfinished steps in the call tree of `id`. Each caller comes before its calls. */
function listOpenSteps(state: TaskState, id: string): Step[] {
  const outermost = callersOf(state, id).at(-1) ?? planStep(state, id);
  if (outermost === undefined) return [];
  return [outermost, ...subtreeOf(state, outermost.id)].filter(
    (step) =>
      !hasEnded(state, step.id) &&
      !isClosed(state, step.id) &&
      stepState(state, step.id).kind !== 'cancelled',
  );
}
