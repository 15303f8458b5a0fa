/** Decides what happens next to one step whose needs are completed. */
import type { Refusal } from '../breaker/refusal';
import type { FailureInfo } from '../errors/failures';
import { assertNever } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import type { AssignRequest } from '../election/leader-requests';
import type { AgentStep, Step } from '../task/plan';
import { type TaskState, approvalOf, policyOf, stepState, pivotPassed } from '../event-log/state';
import { finalFailure, triedAgents } from './step-failure';
import { canContinue, duePivot } from '../delegation/call-results';
import { callersOf } from '../delegation/call-tree';
import { isTrusted } from '../task/find-authors';
import { listGatedAgents } from '../task/gated-agents';

export type StepAction = { readonly step: Step } & (
  | { readonly kind: 'start' }
  /** Run the function of the task until it waits again. */
  | { readonly kind: 'pass' }
  /** Wait for the step's time or message. */
  | { readonly kind: 'wait' }
  /** Wait for an answer to the agent's question, or for an approval. `until`: in ms since 1970. */
  | { readonly kind: 'waitForAnswer'; readonly until: number | undefined }
  /** Wait until a person resolves the parked step. */
  | { readonly kind: 'waitForResolution' }
  /** Wait for the breaker or budget that refused the step, then start it. */
  | { readonly kind: 'waitForBreaker'; readonly refusal: Refusal }
  | { readonly kind: 'reassign'; readonly failure: FailureInfo }
);

/** Returns the next action of `step`, or undefined if it runs or has ended. Starting includes the approval. */
export function stepAction(
  state: TaskState,
  step: Step,
  reassigns: boolean,
  pivotYields = true,
): StepAction | undefined {
  const now = stepState(state, step.id);
  switch (now.kind) {
    case 'waiting':
      return startAction(state, step, reassigns, pivotYields);
    case 'suspended':
      return step.wait || canContinue(state, step, reassigns)
        ? startAction(state, step, reassigns, pivotYields)
        : undefined;
    case 'asking':
    case 'awaitingApproval':
      return { kind: 'waitForAnswer', step, until: now.until };
    case 'parked':
      return { kind: 'waitForResolution', step };
    case 'refused':
      return { kind: 'waitForBreaker', step, refusal: now };
    case 'failed':
      return finalFailure(state, step, reassigns) === undefined
        ? { kind: 'reassign', step, failure: now.failure }
        : undefined;
    case 'scheduled':
    case 'voting':
    case 'arbitrating':
    case 'completed':
    case 'cancelled':
      return undefined;
    default:
      return assertNever(now);
  }
}

function startAction(
  state: TaskState,
  step: Step,
  reassigns: boolean,
  pivotYields: boolean,
): StepAction | undefined {
  const { id, wait, run, call, kind } = step;
  if (wait !== undefined) return { kind: 'wait', step };
  if (run !== undefined) {
    const pivot = duePivot(state, id, reassigns);
    return pivot === undefined || (pivotYields && isAtApproval(state, pivot))
      ? { kind: 'pass', step }
      : undefined;
  }
  if (call === undefined || kind !== 'pivot') return { kind: 'start', step };
  if (duePivot(state, call.by, reassigns)?.id !== id) return undefined;
  // A pass may be running, or may have a result with which the function gives up the pivot.
  const isBusy = (caller: Step): boolean =>
    stepState(state, caller.id).kind !== 'suspended' || canContinue(state, caller, reassigns);
  return pivotYields && isAtApproval(state, step) && callersOf(state, id).some(isBusy)
    ? undefined
    : { kind: 'start', step };
}

/** Returns true if the pivot has asked for approval and has not begun. Its caller continues meanwhile. */
function isAtApproval(state: TaskState, { id }: Step): boolean {
  const { kind } = stepState(state, id);
  const hasAsked = kind === 'awaitingApproval' || (kind === 'waiting' && approvalOf(state, id) !== undefined);
  return hasAsked && state.attempted?.[id] !== true;
}

/** Returns the request for another agent for a failed step. */
export function assignRequest(state: TaskState, step: AgentStep, failure: FailureInfo): AssignRequest {
  const { id, instruction, input } = step;
  const tried = triedAgents(state, step);
  const skills = [...new Set(tried.flatMap((name) => policyOf(state, name)?.skills ?? []))];
  const gated = listGatedAgents(state, id);
  return {
    goal: state.goal,
    step: { id, instruction, ...omitUndefined({ input }) },
    tried,
    failure,
    ...(skills.length === 0 ? {} : { skills }),
    ...(gated.length === 0 ? {} : { gated }),
    ...(isTrusted(state, step, true) && step.call?.untrusted === undefined && { isFailureTrusted: true }),
  };
}

/** Returns true if a cancellation must not interrupt the step: it is a pivot, part of one, or comes after one. */
export function isShielded(state: TaskState, step: Step): boolean {
  return pivotPassed(state) || [step, ...callersOf(state, step.id)].some(({ kind }) => kind === 'pivot');
}
