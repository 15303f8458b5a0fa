/** Decides what happens next to one step whose needs are completed. */
import type { Refusal } from '../breaker/refusal';
import type { FailureInfo, FailureType } from '../failures';
import { assertNever } from '../json';
import { omitUndefined } from '../omit-undefined';
import { neverBegan } from '../task/compensation-stack';
import type { AssignRequest } from '../task/leader-requests';
import type { AgentStep, Step } from '../task/plan';
import { type TaskState, assignmentOf, isUnwinding, policyOf, stepState } from '../task/state';

export type StepAction = { readonly step: Step } & (
  | { readonly kind: 'start' }
  /** Wait for an answer to the agent's question. `until`: in ms since 1970. */
  | { readonly kind: 'waitForAnswer'; readonly until: number | undefined }
  /** Wait until a person resolves the parked step. */
  | { readonly kind: 'waitForResolution' }
  /** Wait for the breaker or budget that refused the step, then start it. */
  | { readonly kind: 'waitForBreaker'; readonly refusal: Refusal }
  | { readonly kind: 'reassign'; readonly failure: FailureInfo }
);

/** Number of times that a failed step may be assigned to another agent. */
const ASSIGNMENTS_MAXIMUM = 2;

const NOT_REASSIGNABLE: readonly FailureType[] = [
  'ApprovalRefused',
  'ApprovalTimedOut',
  'QuestionExpired',
  'OutcomeUnknown',
  'BudgetReached',
];

/** Returns the next action of `step`, or undefined if it runs or has ended. Starting includes the approval. */
export function stepAction(state: TaskState, step: Step, reassigns: boolean): StepAction | undefined {
  const now = stepState(state, step.id);
  switch (now.kind) {
    case 'waiting':
      return { kind: 'start', step };
    case 'asking':
      return { kind: 'waitForAnswer', step, until: now.until };
    case 'parked':
      return { kind: 'waitForResolution', step };
    case 'refused':
      return { kind: 'waitForBreaker', step, refusal: now };
    case 'failed':
      return reassigns && step.vote === undefined && mayBeAssigned(state, step, now.failure)
        ? { kind: 'reassign', step, failure: now.failure }
        : undefined;
    case 'awaitingApproval':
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

/** Returns the request for another agent for a failed step. */
export function assignRequest(state: TaskState, step: AgentStep, failure: FailureInfo): AssignRequest {
  const { id, instruction, input } = step;
  const tried = triedAgents(state, step);
  const skills = [...new Set(tried.flatMap((name) => policyOf(state, name)?.skills ?? []))];
  return {
    goal: state.goal,
    step: { id, instruction, ...omitUndefined({ input }) },
    tried,
    failure,
    ...(skills.length === 0 ? {} : { skills }),
  };
}

/**
 * Returns true if another agent might complete the step. False if a person refused or did not answer in time,
 * if a budget is used up, or if an effect that cannot be undone may have happened.
 */
function mayBeAssigned(state: TaskState, step: AgentStep, failure: FailureInfo): boolean {
  const assignments = triedAgents(state, step).length - (assignmentOf(state, step.id)?.fellBack ?? 0);
  return (
    !isUnwinding(state) &&
    assignments <= ASSIGNMENTS_MAXIMUM &&
    (step.kind !== 'pivot' || neverBegan(failure)) &&
    !NOT_REASSIGNABLE.some((type) => type === failure.type) &&
    !state.failures?.some((one) => one.step === step.id && one.final)
  );
}

function triedAgents(state: TaskState, { id, agent }: AgentStep): readonly string[] {
  const last = assignmentOf(state, id);
  return last === undefined ? [agent] : [...last.before, last.agent];
}
