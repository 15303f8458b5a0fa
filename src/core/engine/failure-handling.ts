/** Tells a worker how the task would handle the failure of a step. See `activities/attempt/extra-attempts.ts`. */
import { callersOf } from '../delegation/call-tree';
import type { FailureInfo } from '../errors/failures';
import { type TaskState, actorOf, policyOf } from '../event-log/state';
import type { FailureHandling } from '../task/activity-payloads';
import type { AgentStep, Step } from '../task/plan';
import { omitUndefined } from '../values/omit-undefined';
import { assignRequest } from './step-action';
import { mayBeAssigned } from './step-failure';

const OUTAGE: FailureInfo = { type: 'ModelUnavailable', message: '' };

/** Returns undefined unless the step's agent is a model agent with the default number of attempts. */
export function describeFailureHandling(
  state: TaskState,
  step: AgentStep,
  reassigns: boolean,
): FailureHandling | undefined {
  const perCall = policyOf(state, actorOf(state, step))?.perCall ?? [];
  if (!perCall.includes('maximumAttempts')) return undefined;
  const chain = [step, ...callersOf(state, step.id)];
  const { tried, skills, gated } = assignRequest(state, step, OUTAGE);
  const isReassignable = reassigns && mayBeAssigned(state, step, OUTAGE);
  return {
    ...(step.policy?.retry !== undefined && { setsRetry: true }),
    ...(chain.some(({ call }) => call?.returnsFailure) && { returnsFailure: true }),
    ...(chain.some((one) => hasTimeLimit(state, one)) && { hasTimeLimit: true }),
    ...omitUndefined({ mappedBy: state.mapped?.by }),
    ...(isReassignable && { reassignment: { tried, ...omitUndefined({ skills, gated }) } }),
  };
}

function hasTimeLimit(state: TaskState, step: Step): boolean {
  const limit = step.policy?.scheduleToClose ?? policyOf(state, actorOf(state, step))?.scheduleToClose;
  return limit !== undefined;
}
