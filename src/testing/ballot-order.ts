/**
 * Hands ballots to the time-skipping server one at a time. That server has two faults, and a vote that withdraws
 * its open ballots meets both:
 *
 * 1. If an activity ends during the workflow task that cancels it, the workflow never continues.
 * 2. If an activity is cancelled before it has started, the server never skips time again.
 *
 * So a ballot is returned only after the other voters have started, and its task has read all earlier ballots.
 */
import type { Info } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import { isRecord } from '../core/values/json';
import { pollUntil } from '../util/waiting';

const { PENDING_ACTIVITY_STATE_SCHEDULED } = temporal.api.enums.v1.PendingActivityState;

/** Interval in ms. */
const POLL_INTERVAL = 10;
/** Longest wait in ms for other activities to start. An activity may have no worker, or wait for a free slot. */
const START_WAIT = 5000;

type Pending = temporal.api.workflow.v1.IPendingActivityInfo;

/** Returns the interceptor for the worker of a time-skipping server. */
export function orderBallots(client: Client): ActivityInterceptorsFactory {
  /** The ballot that is returned last, by the run of its task. Each promise resolves when its turn has come. */
  const latest = new Map<string, Promise<Info>>();
  const takeTurn = (info: Info, signal: AbortSignal): Promise<Info> => {
    const run = info.workflowExecution?.runId ?? '';
    const turn = Promise.resolve(latest.get(run))
      .then((previous) => waitForTask(client, info, previous, signal))
      // The worker stops, the ballot is withdrawn, or the task is gone. The ballot must be returned in any case.
      .catch(() => undefined)
      .then(() => info);
    latest.set(run, turn);
    return turn;
  };
  return ({ info, cancellationSignal }) => ({
    inbound: {
      async execute(input, next) {
        const request = input.args[1];
        if (info.isLocal || !isRecord(request) || request['ballot'] === undefined) return next(input);
        try {
          return await next(input);
        } finally {
          await takeTurn(info, cancellationSignal);
        }
      },
    },
  });
}

async function waitForTask(
  client: Client,
  own: Info,
  previous: Info | undefined,
  signal: AbortSignal,
): Promise<void> {
  // These requests decode no payloads, so they need none of the team's converters.
  const { workflowService } = client;
  const run = { namespace: own.namespace, execution: own.workflowExecution ?? null };
  const listOthers = async (): Promise<Pending[]> => {
    const pending = (await workflowService.describeWorkflowExecution(run)).pendingActivities;
    return pending.filter(({ activityId }) => activityId !== own.activityId);
  };
  const hasPreviousArrived = async (): Promise<boolean> =>
    !(await listOthers()).some((one) => isAttempt(one, previous));
  const haveOthersStarted = async (): Promise<boolean> => !(await listOthers()).some(isUnstarted);
  const isTaskIdle = async (): Promise<boolean> => {
    let isIdle = true;
    let nextPageToken: Uint8Array = new Uint8Array();
    do {
      const page = await workflowService.getWorkflowExecutionHistory({ ...run, nextPageToken });
      for (const event of page.history?.events ?? []) {
        if (event.workflowTaskScheduledEventAttributes) isIdle = false;
        if (event.workflowTaskCompletedEventAttributes) isIdle = true;
      }
      nextPageToken = page.nextPageToken;
    } while (nextPageToken.length > 0);
    return isIdle;
  };
  const limited = { interval: POLL_INTERVAL, signal, timeLimit: START_WAIT };
  await pollUntil(hasPreviousArrived, limited);
  await pollUntil(haveOthersStarted, limited);
  await pollUntil(isTaskIdle, { interval: POLL_INTERVAL, signal });
}

/** A voter that is asked again keeps its activity id. */
function isAttempt({ activityId, attempt, state }: Pending, info: Info | undefined): boolean {
  return (
    activityId === info?.activityId && attempt === info?.attempt && state !== PENDING_ACTIVITY_STATE_SCHEDULED
  );
}

/** An activity that waits for its retry does not hold the server's clock. */
function isUnstarted({ state, attempt }: Pending): boolean {
  return state === PENDING_ACTIVITY_STATE_SCHEDULED && (attempt ?? 1) <= 1;
}
