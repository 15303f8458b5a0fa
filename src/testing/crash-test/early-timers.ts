/** Lets the timers of `run` win their races. In a test, agents and messages would otherwise always be first. */
import { awaitedMessages, callResult } from '../../core/delegation/call-results';
import { callStep, openCalls } from '../../core/delegation/call-tree';
import { RUN_STEP } from '../../core/delegation/types';
import { isWaiting } from '../../core/delegation/waits';
import type { Step } from '../../core/task/plan';
import { type TaskState, stepState } from '../../core/event-log/state';

/** Returns the timers of the function `caller` that are open together with another call, or with a message that has arrived. */
export function racingTimers(state: TaskState, caller: string): string[] {
  if (stepState(state, caller).kind !== 'suspended') return [];
  const open = openCalls(state, caller);
  const hasRival =
    open.some((step) => step.wait === undefined && callResult(state, step, false) === undefined) ||
    awaitedMessages(state, open).length > 0;
  return hasRival ? openTimers(state, caller).map(({ id }) => id) : [];
}

/** Returns the timers that have ended when the timer `id` ends, in their order. */
export function timersUntil(state: TaskState, id: string): string[] {
  const timers = openTimers(state, callStep(state, id)?.call?.by ?? RUN_STEP);
  return timers.slice(0, timers.indexOf(callStep(state, id) as Step) + 1).map((step) => step.id);
}

function openTimers(state: TaskState, caller: string): Step[] {
  return openCalls(state, caller)
    .filter(({ id, wait }) => wait?.until !== undefined && isWaiting(state, id))
    .sort((a, b) => (a.wait?.until ?? 0) - (b.wait?.until ?? 0));
}
