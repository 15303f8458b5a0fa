/**
 * Keeps track of the calls that a function gives up by returning: the unfinished ones, and the finished losers of races.
 *
 * 1. A pass reports the finished losers at the return, because until then the function may still await them.
 * 2. It also reports them while a pivot is open. The pivot leaves their compensations on the stack.
 * 3. A pivot and the calls after it are never undone, so they do not count as losers.
 * 4. If a handler has received the result of an undoable loser, a person decides. See `activities/run/race-question.ts`.
 */
import { type TaskState, pivotPassed } from '../event-log/state';
import { listUnsettled } from '../saga/compensation-stack';
import type { Suspension } from '../task/activity-payloads';
import { omitUndefined } from '../values/omit-undefined';
import { callerState, callersOf } from './call-tree';
import { type CallerState, RUN_STEP } from './types';

/** Returns the fields of a caller's state after a suspension. */
export function givenUpAfter(
  state: TaskState,
  before: CallerState,
  { unfinished, losers, undoesEarly }: Suspension,
): Pick<CallerState, 'unfinished' | 'losers' | 'undoesEarly'> {
  const isLate = (losers ?? before.losers) !== undefined && pivotPassed(state);
  if (undoesEarly === undefined)
    return omitUndefined({ unfinished, losers: isLate ? before.losers : losers });
  const undoable = (losers ?? []).filter((id) => !isLate || before.losers?.includes(id));
  return { unfinished: [...(unfinished ?? []), ...undoable], undoesEarly };
}

/** Returns the steps with a compensation that has not run, and their callers. */
export function listUndoableCalls(state: TaskState): Set<string> {
  return new Set(
    listUnsettled(state).flatMap(({ step }) => [step, ...callersOf(state, step).map(({ id }) => id)]),
  );
}

/** Returns true if the step, or a caller above it, has lost a race of the task's function before the pivot. */
export function hasLostBeforePivot(state: TaskState, id: string): boolean {
  const losers = callerState(state, RUN_STEP)?.losers;
  return losers !== undefined && [{ id }, ...callersOf(state, id)].some((step) => losers.includes(step.id));
}

/**
 * Returns an earlier state of a task with the calls that its functions have given up by the state `latest`. No result
 * depends on those, so a fork keeps the calls that have followed them.
 */
export function withLaterLosers(earlier: TaskState, latest: TaskState): TaskState {
  const { calls } = earlier;
  if (calls === undefined) return earlier;
  const callers = Object.entries(calls.callers).map(([id, caller]): [string, CallerState] => {
    const later = callerState(latest, id)?.unfinished ?? [];
    const delivered = later.filter((call) => caller.delivered.some(({ step }) => step === call));
    return [id, caller.unfinished || delivered.length === 0 ? caller : { ...caller, unfinished: delivered }];
  });
  return { ...earlier, calls: { ...calls, callers: Object.fromEntries(callers) } };
}
