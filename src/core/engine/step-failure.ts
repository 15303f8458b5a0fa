/** Decides whether the failure of a step is final. */
import { isClosed, isStopped } from '../delegation/call-tree';
import type { FailureInfo, FailureType } from '../errors/failures';
import { neverBegan } from '../saga/compensation-stack';
import { type AgentStep, type Step, hasAgent } from '../task/plan';
import { type TaskState, assignmentOf, isUnwinding, stepState } from '../event-log/state';
import { keepsAgentForCalls } from '../task/replacement';

export const CANCELLED: FailureInfo = { type: 'Cancelled', message: 'Cancelled' };

/** Number of times that a failed step may be assigned to another agent. */
const ASSIGNMENTS_MAXIMUM = 2;

const NOT_REASSIGNABLE: readonly FailureType[] = [
  'ApprovalRefused',
  'ApprovalTimedOut',
  'RequiredCallRefused',
  'WorkRejected',
  'QuestionExpired',
  'OutcomeUnknown',
  'RecordsMissing',
  'BudgetReached',
  'TaskFull',
];

/** Returns the failure of a step that neither another agent nor the leader can complete. */
export function finalFailure(state: TaskState, step: Step, reassigns: boolean): FailureInfo | undefined {
  const now = stepState(state, step.id);
  if (now.kind !== 'failed' && now.kind !== 'arbitrating') return undefined;
  if (isClosed(state, step.id) || isStopped(state, step.id)) return now.failure;
  if (now.kind === 'failed')
    return reassigns && step.vote === undefined && mayBeAssigned(state, step, now.failure)
      ? undefined
      : now.failure;
  return state.failures?.some((one) => one.step === step.id && one.final) ? now.failure : undefined;
}

/**
 * Returns true if another agent might complete the step. False if a person refused or did not answer in time,
 * if a budget is used up, or if an effect that cannot be undone may have happened.
 */
export function mayBeAssigned(state: TaskState, step: AgentStep, failure: FailureInfo): boolean {
  if (!hasAgent(step) || keepsAgentForCalls(state, step.id)) return false;
  const assignments = triedAgents(state, step).length - (assignmentOf(state, step.id)?.fellBack ?? 0);
  return (
    !isUnwinding(state) &&
    assignments <= ASSIGNMENTS_MAXIMUM &&
    (step.kind !== 'pivot' || neverBegan(failure)) &&
    !NOT_REASSIGNABLE.some((type) => type === failure.type) &&
    !state.failures?.some((one) => one.step === step.id && one.final)
  );
}

export function triedAgents(state: TaskState, { id, agent }: AgentStep): readonly string[] {
  const last = assignmentOf(state, id);
  return last === undefined ? [agent] : [...last.before, last.agent];
}
