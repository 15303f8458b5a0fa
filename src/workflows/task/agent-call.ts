/** Calls an agent from a workflow: builds the activity's arguments and options. */
import {
  ActivityCancellationType,
  type ActivityOptions,
  type LocalActivityOptions,
  proxyActivities,
  proxyLocalActivities,
  workflowInfo,
} from '@temporalio/workflow';
import type { Envelope } from '../../core/attempt/envelope';
import { CadreError } from '../../core/errors/failures';
import { agentQueue } from '../../core/naming/names';
import type { Step } from '../../core/task/plan';
import { allowedAttempts } from '../../core/attempt/missed-retries';
import {
  type ResolvedPolicy,
  heartbeatTimeoutOf,
  policyOfStep,
  splitPerCall,
} from '../../core/attempt/policy';
import { type ActOutcome, type ActRequest, stepSummary } from '../../core/task/activity-payloads';
import { policyOf } from '../../core/event-log/state';
import { inOrder, ordersResults } from '../local-order';
import type { TaskRecord } from '../event-log/task-record';
import { limitOf } from './time-limit';
import { handingBackMissed } from './missed-retries';
import { retryPolicy } from './retry-policy';
import { omitUndefined } from '../../core/values/omit-undefined';
import { storedActivityId } from '../opaque-ids';
import { runMap } from '../run/map-step';
import { mapRequest } from '../../core/engine/requests';

type AgentActivities = Record<string, (envelope: Envelope, request: ActRequest) => Promise<ActOutcome>>;

export interface AgentCall {
  readonly agent: string;
  readonly envelope: Envelope;
  readonly activityId: string;
  /** Text shown after the step's id in the activity's summary. */
  readonly instruction: string;
  readonly request: ActRequest;
  /** End of the time limit of a ballot's vote, in ms since 1970. */
  readonly voteEndsAt?: number;
}

/**
 * Calls an agent with its policy from the task's state, as changed by `step`. Throws AgentUnknown if there is no
 * policy.
 */
export function callAgent(task: TaskRecord, step: Step, call: AgentCall): Promise<ActOutcome> {
  const { state } = task;
  const { agent, envelope, activityId, instruction, request } = call;
  if (step.map !== undefined) return runMap(envelope, mapRequest(state, step, step.map));
  const pinned = policyOf(state, agent);
  if (pinned === undefined)
    throw new CadreError('AgentUnknown', `The task has no policy for the agent "${agent}"`);
  const policy = envelope.kind === 'act' ? policyOfStep(pinned, step.policy) : pinned;
  const summary = stepSummary({
    id: envelope.step,
    instruction: step.call ? `${instruction} (called by ${step.call.by})`.trim() : instruction,
  });
  const attemptsUsed = request.handedBack?.attemptsUsed ?? 0;
  // History has no trace of a local activity that is running when the workflow is terminated. So a step that
  // must be recorded (a pivot, or a step that can be undone) is never a local activity. Neither is one whose request
  // the log needs.
  const mustBeRecorded =
    step.kind === 'pivot' || request.undoable || request.separatesAgents || request.flattensHandoffs;
  const local = policy.local && envelope.kind === 'act' && !mustBeRecorded;
  const isStep = !local && envelope.kind === 'act' && request.ballot === undefined;
  const [ofAttempts, ofCalls] = isStep ? splitPerCall(policy) : [policy, {}];
  const agents = local
    ? proxyLocalActivities<AgentActivities>({ ...localOptions(policy, attemptsUsed), summary })
    : proxyActivities<AgentActivities>({
        ...activityOptions(ofAttempts, attemptsUsed, measureTimeLeft(task, step, call)),
        activityId: storedActivityId(activityId),
        summary,
      });
  const counted = local
    ? request
    : { ...request, ...ofCalls, ...allowedAttempts(policy, request.handedBack) };
  const outcome = handingBackMissed(counted, (agents[agent] as AgentActivities[string])(envelope, counted));
  return local && (state.calls !== undefined || ordersResults()) ? inOrder(outcome) : outcome;
}

/** Returns the ms until a time limit of the step's callers, of its vote or of its task ends it. */
function measureTimeLeft(
  { state, clocks }: TaskRecord,
  step: Step,
  { voteEndsAt = Infinity }: AgentCall,
): number {
  // A row does not know the limits of its batch, or of the task that has called `map`.
  if (state.row !== undefined || state.mapped !== undefined) return 0;
  const now = Date.now();
  const taskEndsAt = limitOf(state.deadline) ?? Infinity;
  return Math.min(clocks.callersTimeLeft(state, step.id, now), voteEndsAt - now, taskEndsAt - now);
}

function activityOptions(policy: ResolvedPolicy, attemptsUsed: number, timeLeft: number): ActivityOptions {
  return {
    ...(policy.pool === undefined ? {} : { taskQueue: agentQueue(workflowInfo().taskQueue, policy) }),
    ...localOptions(policy, attemptsUsed),
    heartbeatTimeout: heartbeatTimeoutOf(policy, timeLeft),
    ...omitUndefined({ scheduleToStartTimeout: policy.scheduleToStart }),
  };
}

function localOptions(policy: ResolvedPolicy, attemptsUsed: number): LocalActivityOptions {
  return {
    startToCloseTimeout: policy.startToClose,
    ...omitUndefined({ scheduleToCloseTimeout: policy.scheduleToClose }),
    retry: retryPolicy(policy.retry, attemptsUsed),
    cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
  };
}
