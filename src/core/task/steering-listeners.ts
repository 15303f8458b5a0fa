/** Selects the steps that can read a text of `task.say`. */
import { callersOf, callsOf, isClosed } from '../delegation/call-tree';
import { formatPhase } from './details';
import {
  type TaskState,
  agentOf,
  isOpen,
  isUnwinding,
  planStep,
  policyOf,
  stepState,
} from '../event-log/state';
import { findStepId } from '../naming/display-names';
import { isCancelling } from '../saga/failed-undos';

/** Returns the reason why no step of the task can read a text, or undefined if one may. */
export function taskRefusal(state: TaskState): string | undefined {
  if (!isOpen(state.phase)) return `the task has ended (${formatPhase(state.phase)})`;
  return isCancelling(state) || isUnwinding(state) ? 'the task is stopping' : undefined;
}

/** Returns the reason why the step `id` makes no further model call with a text, or undefined if it may. */
export function stepRefusal(state: TaskState, id: string): string | undefined {
  const step = planStep(state, id);
  if (step === undefined) {
    const meant = findStepId(id, state.plan?.steps);
    return meant === id ? `there is no step "${id}"` : `the id of the step "${id}" is "${meant}"`;
  }
  if (policyOf(state, agentOf(state, step) ?? '')?.steerable !== true)
    return `the step "${id}" is not run by a model agent, or its agent is local`;
  const { kind } = stepState(state, id);
  if (kind === 'completed' || kind === 'failed' || kind === 'cancelled' || isClosed(state, id))
    return `the step "${id}" has ended`;
  const handoff = callsOf(state, id).find(({ conversation }) => conversation !== undefined);
  return handoff && `the step "${id}" has handed its conversation to the step "${handoff.id}"`;
}

/**
 * Returns the candidates for a text that names no step. Started steps go before those that have not started, and a
 * model agent goes before its delegates.
 */
export function defaultListeners(state: TaskState): string[] {
  const open = (state.plan?.steps ?? [])
    .map(({ id }) => id)
    .filter((id) => stepRefusal(state, id) === undefined);
  const outermost = open.filter((id) => !callersOf(state, id).some((caller) => open.includes(caller.id)));
  const started = outermost.filter((id) => hasStarted(state, id));
  return started.length > 0 ? started : outermost;
}

function hasStarted(state: TaskState, id: string): boolean {
  return stepState(state, id).kind !== 'waiting' || state.attempted?.[id] === true;
}
