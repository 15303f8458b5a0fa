/** Finds out why a turn does not continue. Retries and missing workers leave no event in its history. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { isGone, livePollers } from '../../../client/deployment/queue';
import { decodeArrayFromPayloads } from '../../../util/sdk-internals/sdk-client';
import { contextOfPending } from '../../../client/task/pending-steps';
import { unwrapRetriedFailure } from '../../../client/task/retried-failure';
import { describeTask } from '../../../client/task/task-description';
import { heartbeatIntervalOf } from '../../../core/attempt/heartbeat-interval';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../../core/attempt/policy';
import type { FailureType } from '../../../core/errors/failures';
import { valueAt } from '../../../core/values/json';
import { tsToMs } from '../../../core/time/sdk-time';
import { listBlockingQuestions } from '../../../core/task/details';
import { type TaskState, isUnwinding } from '../../../core/event-log/state';
import { type WaitReason, classifyRefusal } from '../../../core/thread/wait-reason';
import { isRunning } from './thread-client';
import type { ThreadQueue } from './thread-queue';
import { listBlockingUndos } from '../../../core/saga/undo-waits';

type Workflow = WorkflowExecutionDescription;
type Activity = temporal.api.workflow.v1.IPendingActivityInfo;

const { PENDING_ACTIVITY_STATE_SCHEDULED } = temporal.api.enums.v1.PendingActivityState;
const { TIMEOUT_TYPE_HEARTBEAT } = temporal.api.enums.v1.TimeoutType;

/** Time in ms after which due work waits for a worker, if none polls. */
const UNPOLLED_LIMIT = 2000;
/** The same if workers poll. They may be full, run another version, or have died on another machine. */
const POLLED_LIMIT = 15_000;
/** Time in ms by which the heartbeat of a live worker may be late. */
const HEARTBEAT_TOLERANCE = 1000;
/** From this attempt on, a workflow task fails on the workers that it gets. */
const STUCK_ATTEMPT = 3;

const RETRY_REASONS: Readonly<Record<string, WaitReason>> = {
  ModelUnavailable: 'provider',
  ToolsUnavailable: 'provider',
  NoWorker: 'worker',
  WorkerLost: 'worker',
  TimedOut: 'worker',
  ArtifactsUnavailable: 'worker',
  LedgerUnavailable: 'worker',
} satisfies Partial<Record<FailureType | 'TimedOut', WaitReason>>;

export class WaitReader {
  private known: { readonly position: string; readonly state: TaskState } | undefined;
  /** Identities of the workers that an earlier read has found running. */
  private readonly seenAlive = new Set<string>();

  constructor(
    private readonly client: Client,
    private readonly queue: ThreadQueue,
    private readonly turn: string,
  ) {}

  /** Returns null if the turn works, has ended, or has asked a question, which may be for the user. Needs no worker. */
  async read(): Promise<WaitReason | null> {
    const task = (await this.findRunning(this.turn)) ?? (await this.findTurnAhead());
    if (task !== undefined) return this.explain(task);
    const starter = await this.findRunning(this.queue.workflowId);
    return starter !== undefined && (await this.lacksWorker(starter)) ? 'worker' : null;
  }

  private async findRunning(id: string): Promise<Workflow | undefined> {
    const workflow = await this.client.workflow.getHandle(id).describe().catch(unlessNotFound);
    return workflow !== undefined && isRunning(workflow) ? workflow : undefined;
  }

  private async findTurnAhead(): Promise<Workflow | undefined> {
    const [first, ...queued] = (await this.queue.read()).turns;
    return first !== undefined && queued.includes(this.turn) ? this.findRunning(first) : undefined;
  }

  private async explain(task: Workflow): Promise<WaitReason | null> {
    if (await this.lacksWorker(task)) return 'worker';
    const state = await this.readState(task);
    if (listBlockingQuestions(state).some(({ kind }) => kind === 'parked')) return 'operator';
    const refused = Object.values(state.steps).find((step) => step.kind === 'refused');
    if (refused !== undefined && !isUnwinding(state)) return classifyRefusal(refused);
    const awaitsUndo = isUnwinding(state) || listBlockingUndos(state).length > 0;
    for (const activity of task.raw.pendingActivities ?? []) {
      if (isUndo(activity) && !awaitsUndo) continue;
      const reason = isScheduled(activity)
        ? explainRetry(activity, state)
        : await this.explainAttempt(task, activity);
      if (reason !== null) return reason;
    }
    return null;
  }

  /** Reads the history only if it has grown. */
  private async readState({ workflowId, runId, historyLength }: Workflow): Promise<TaskState> {
    const position = `${runId}/${historyLength}`;
    if (this.known?.position === position) return this.known.state;
    const { state } = await describeTask(this.client, workflowId);
    this.known = { position, state };
    return state;
  }

  private async lacksWorker({ raw, taskQueue }: Workflow): Promise<boolean> {
    const { pendingWorkflowTask, pendingActivities } = raw;
    if ((pendingWorkflowTask?.attempt ?? 0) >= STUCK_ATTEMPT) return true;
    const due = [pendingWorkflowTask, ...(pendingActivities ?? []).filter(isScheduled)];
    const waited = Math.max(...due.map((work) => measureAge(work?.scheduledTime)));
    if (waited < UNPOLLED_LIMIT) return false;
    return waited >= POLLED_LIMIT || (await livePollers(this.client, taskQueue)).length === 0;
  }

  private async explainAttempt(task: Workflow, activity: Activity): Promise<WaitReason | null> {
    if (this.hasLostWorker(activity)) return 'worker';
    const [details] = await decodeArrayFromPayloads(
      this.client.options.loadedDataConverter,
      activity.heartbeatDetails?.payloads ?? [],
      contextOfPending(this.client, task.workflowId, activity),
    );
    return valueAt(details, ['waitsForBudget']) === true ? 'budget' : null;
  }

  /** Returns true if the attempt's worker has died on this machine, and the server has not noticed it yet. */
  private hasLostWorker(activity: Activity): boolean {
    const worker = activity.lastWorkerIdentity ?? '';
    if (!isGone(worker)) {
      this.seenAlive.add(worker);
      return false;
    }
    // A live worker also seems gone if it runs in another container with the same host name.
    return this.seenAlive.has(worker) || isHeartbeatOverdue(activity);
  }
}

function isHeartbeatOverdue({ activityOptions, lastHeartbeatTime, lastStartedTime }: Activity): boolean {
  const given = activityOptions?.heartbeatTimeout;
  const interval = heartbeatIntervalOf(given ? tsToMs(given) : DEFAULT_HEARTBEAT_TIMEOUT);
  return measureAge(lastHeartbeatTime ?? lastStartedTime) > interval + HEARTBEAT_TOLERANCE;
}

function explainRetry(activity: Activity, state: TaskState): WaitReason | null {
  if (!activity.lastFailure) return null;
  const lastFailure = unwrapRetriedFailure(activity.lastFailure);
  if (lastFailure.timeoutFailureInfo?.timeoutType === TIMEOUT_TYPE_HEARTBEAT) return 'worker';
  const reason = RETRY_REASONS[lastFailure.applicationFailureInfo?.type ?? ''];
  // A compensation fails with the error of the service that it calls.
  return reason ?? (isUnwinding(state) || isUndo(activity) ? 'provider' : null);
}

function isUndo({ activityId }: Activity): boolean {
  return activityId?.split('/')[1] === 'undo';
}

function isScheduled({ state }: Activity): boolean {
  return state === PENDING_ACTIVITY_STATE_SCHEDULED;
}

/** Returns the ms since `time`. They are negative for a retry that is not due yet. */
function measureAge(time: Activity['scheduledTime']): number {
  return time ? Date.now() - tsToMs(time) : 0;
}
