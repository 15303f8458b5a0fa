/**
 * Runs an activity on the leader. Each activity has one attempt. If the leader is lost, the activity is
 * scheduled again, as often as necessary. Only failures of the work itself count as failed attempts.
 * A turn and a task from `defineTask` first try a local activity, and then the leader's queue.
 */
import {
  ActivityCancellationType,
  CancellationScope,
  isCancellation,
  proxyActivities,
  proxyLocalActivities,
  proxySinks,
  sleep,
  workflowInfo,
} from '@temporalio/workflow';
import { ActivityFailure, ApplicationFailure } from '@temporalio/common';
import { backoff } from '../../core/time/backoff';
import { readRefusal } from '../../core/breaker/refusal';
import { type ElectionSinks, DECISION_HEARTBEAT_TIMEOUT, WAKE_ACTIVITY } from '../../core/election/election';
import type { Envelope } from '../../core/attempt/envelope';
import { failureDetails, failureInfo } from '../../core/errors/failure-info';
import type { FailureInfo } from '../../core/errors/failures';
import {
  type LeaderRequest,
  type Workload,
  findWorkload,
  returnReason,
  returnedEvent,
} from '../../core/election/leader-requests';
import { type LeaderWork, DECIDE_ACTIVITY, leaderQueue } from '../../core/naming/names';
import { oneLine } from '../../core/text/one-line';
import { SUMMARY_MAXIMUM_LENGTH } from '../../core/task/activity-payloads';
import type { TaskEvent } from '../../core/event-log/event';
import { LEADER_FAILURES_MAXIMUM, type TaskState } from '../../core/event-log/state';
import type { LocalDecision, LocalDecisionRequest, LocalWork } from '../../core/election/local-decisions';
import type { TaskRecord } from '../event-log/task-record';
import { omitUndefined } from '../../core/values/omit-undefined';
import { storedActivityId } from '../opaque-ids';
import { inOrder } from '../local-order';
import { patched } from '../patches';
import { workerHasActivity } from '../sdk-activator';

export interface LeaderCall<Request, Outcome> {
  readonly work: LeaderWork;
  /** The `step` field of the envelope. */
  readonly step: string;
  /** Unique among the task's running activities. */
  readonly activityId: string;
  readonly summary: string;
  readonly request: Request;
  /** Present if the worker of the workflow may decide instead. */
  readonly local?: LocalWork | undefined;
  readonly requested: (term: number) => TaskEvent;
  readonly succeeded: (outcome: Outcome, state: TaskState) => TaskEvent[];
  readonly failed: (failure: FailureInfo) => TaskEvent;
  /** Recorded if the call is cancelled after its activity has been scheduled. */
  readonly cancelled?: TaskEvent;
}

const { cadreElection } = proxySinks<ElectionSinks>();

const FAILURE_PAUSE = 1000;
const FAILURE_PAUSE_MAXIMUM = 30_000;
/**
 * Returned work is scheduled again at once the first time. After that the pause grows with each return in a
 * row, from this time in ms.
 */
const RETURN_PAUSE = 50;
const RETURN_PAUSE_MAXIMUM = 5000;

/** Runs `call` on the leader and records its events. Throws its last failure, or the cancellation. */
export function onLeader<Request, Outcome>(
  task: TaskRecord,
  call: LeaderCall<Request, Outcome>,
): Promise<void> {
  const { local } = call;
  const isLocal = local !== undefined && !CancellationScope.current().consideredCancelled && decidesLocally();
  return isLocal ? tryLocallyFirst(task, call, local) : askLeaderQueue(task, call);
}

async function tryLocallyFirst<Request, Outcome>(
  task: TaskRecord,
  call: LeaderCall<Request, Outcome>,
  work: LocalWork,
): Promise<void> {
  const { term } = task.state;
  const decision = await decideLocally<Outcome>(
    { ...work, step: call.step, term, requested: call.requested(term) },
    oneLine(call.summary, SUMMARY_MAXIMUM_LENGTH),
  );
  if (decision !== null) {
    task.record(decision.requested);
    const events = call.succeeded(decision.outcome, task.state);
    for (const event of events) task.record(event);
    if (events[0]?.type !== 'leaderWorkReturned') return;
  }
  await askLeaderQueue(task, call);
}

async function askLeaderQueue<Request, Outcome>(
  task: TaskRecord,
  call: LeaderCall<Request, Outcome>,
): Promise<void> {
  let failures = 0;
  let returns = 0;
  let refusedFor: number | undefined;
  let held: number | undefined;
  let workload: Workload | undefined;
  for (;;) {
    const before = task.before(call.step);
    task.record(call.requested(task.state.term));
    const { historyLength } = workflowInfo();
    let returned: boolean;
    try {
      const events = call.succeeded(
        await schedule(task, call, {
          ...makeRetryFields(refusedFor, held, failures),
          ...omitUndefined({ workload }),
        }),
        task.state,
      );
      for (const event of events) task.record(event);
      if (events[0]?.type !== 'leaderWorkReturned') return;
      returned = true;
      refusedFor = undefined;
    } catch (error) {
      if (isCancellation(error)) {
        if (workflowInfo().historyLength === historyLength) task.restore(call.step, before);
        else if (call.cancelled !== undefined) task.record(call.cancelled);
        throw error;
      }
      const failure = failureInfo(error);
      const why = returnReason(failure);
      returned = why !== undefined;
      const event =
        why === undefined ? call.failed(failure) : returnedEvent(call.work, why, failureDetails(error));
      task.record(event);
      refusedFor = event.type === 'leaderWorkReturned' ? event.retryAfter : undefined;
      if (why === 'refused') held = readRefusal(failureDetails(error)).held ?? held;
      const isInterrupted = why === 'handedBack' || why === 'heartbeatLost';
      workload = isInterrupted ? (findWorkload(failureDetails(error)) ?? workload) : undefined;
      if (!returned && (++failures >= LEADER_FAILURES_MAXIMUM || isFinal(error))) throw error;
    }
    returns = returned ? returns + 1 : 0;
    const pause = returned
      ? backoff(returns - 1, RETURN_PAUSE, RETURN_PAUSE_MAXIMUM)
      : backoff(failures, FAILURE_PAUSE, FAILURE_PAUSE_MAXIMUM);
    const wait = refusedFor ?? pause;
    if (wait > 0) await sleep(wait, { summary: `${call.work} again` });
  }
}

function schedule<Request, Outcome>(
  task: TaskRecord,
  call: LeaderCall<Request, Outcome>,
  more: LeaderRequest,
): Promise<Outcome> {
  const { work, step, activityId, summary, request } = call;
  const leader = proxyActivities<
    Record<LeaderWork, (envelope: Envelope, request: Request) => Promise<Outcome>>
  >({
    taskQueue: leaderQueue(workflowInfo().taskQueue),
    activityId: storedActivityId(activityId),
    startToCloseTimeout: '10 minutes',
    heartbeatTimeout: DECISION_HEARTBEAT_TIMEOUT,
    retry: { maximumAttempts: 1 },
    cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
    summary: oneLine(summary, SUMMARY_MAXIMUM_LENGTH),
  });
  // Unlike a signal, a sink leaves no event in the history, and is not billed.
  if (workerHasActivity(WAKE_ACTIVITY)) cadreElection.wake();
  const { generatedGoal } = task.state;
  return leader[work](task.envelope(step, work), {
    ...request,
    ...omitUndefined({ generatedGoal }),
    ...more,
  });
}

/** Returns the extra fields of the request, which depend on earlier failures and refusals. */
function makeRetryFields(
  refusedFor: number | undefined,
  held: number | undefined,
  failures: number,
): LeaderRequest {
  return {
    ...(refusedFor === undefined ? {} : { waited: true }),
    ...omitUndefined({ held }),
    ...(failures < LEADER_FAILURES_MAXIMUM - 1 ? {} : { last: true }),
  };
}

/** True if a retry cannot help. */
function isFinal(error: unknown): boolean {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  return cause instanceof ApplicationFailure && cause.nonRetryable === true;
}

/** Returns false for histories in which a task from `defineTask` sent all decisions to the leader's queue. */
export function decidesLocally(): boolean {
  return patched('local-decisions');
}

/** Asks this worker for a decision. Resolves to null if the work must go to the leader's queue. */
export function decideLocally<Outcome>(
  request: LocalDecisionRequest,
  summary: string,
): Promise<LocalDecision<Outcome> | null> {
  const { [DECIDE_ACTIVITY]: decide } = proxyLocalActivities<{
    [DECIDE_ACTIVITY](request: LocalDecisionRequest): Promise<LocalDecision<Outcome> | null>;
  }>({ startToCloseTimeout: '10 seconds', retry: { maximumAttempts: 1 }, summary });
  return CancellationScope.nonCancellable(() => inOrder(decide(request))).catch(() => null);
}
