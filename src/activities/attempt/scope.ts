/**
 * The facts about the place in which an attempt runs. A Temporal activity builds its scope here, and a batch row in
 * `local-run/work.ts`. The code of an attempt reads the scope, and never Temporal's `Context`.
 */
import { Context } from '@temporalio/activity';
import type { Envelope } from '../../core/attempt/envelope';
import type { CallStore } from '../../storage/calls/call-places';
import type { AgentLog } from '../agent-log';
import type { Draws } from '../budget/budgets';
import { isUndisturbed } from './is-undisturbed';
import type { UnwrittenResults } from './unwritten-results';
import type { BoardPort } from '../../core/board/notes';

/** Identifies one attempt on the server. */
export interface AttemptAddress {
  /** The task token, in base64. */
  readonly token: string;
  readonly execution: { readonly workflowId: string; readonly runId: string };
  readonly activityId: string;
}

export interface AttemptScope {
  /** Absent in a local activity, a row and a local run. */
  readonly address?: AttemptAddress | undefined;
  readonly namespace: string;
  readonly taskQueue: string;
  /** The id that the task has, or would have. */
  readonly task: string;
  /** Name of the activity, which is usually that of the agent. */
  readonly activityType: string;
  /** The run of the workflow that has scheduled the activity. */
  readonly runId?: string | undefined;
  /** The same for all attempts since the activity was last scheduled. */
  readonly activityKey: string;
  /** Number of the attempt since then, from 1. The request has the attempts before that. */
  readonly attempt: number;
  /** Times at which the activity and this attempt were scheduled, in ms since 1970. */
  readonly firstScheduledAt: number;
  readonly scheduledAt: number;
  /** Longest duration of the attempt in ms, or Infinity. */
  readonly timeLimit: number;
  /** True for a local activity, which must not wait, because it blocks its workflow. */
  readonly isLocal: boolean;
  /** Aborts when the attempt must end. */
  readonly signal: AbortSignal;
  /** Returns the cause, after `signal` has aborted. */
  readonly readCancellation: () => Context['cancellationDetails'];
  readonly log: AgentLog;
  /** In ms. Undefined: the attempt needs no regular heartbeats. */
  readonly heartbeatTimeout: number | undefined;
  /** Details in the last heartbeat of the previous attempt. */
  readonly lastHeartbeat: unknown;
  readonly heartbeat: (details: unknown) => void;
  /** Sends a heartbeat, and waits until the server has accepted it. Absent in a local activity, and without a server. */
  readonly confirmHeartbeat?: ((details: unknown) => Promise<void>) | undefined;
  /** Returns false if a heartbeat may bring news, such as a cancellation. Absent without a server. */
  readonly isUndisturbed?: (() => Promise<boolean>) | undefined;
  /** Present in a batch row. Absent: calls are recorded in the artifact store. */
  readonly rowCalls?: RowCallRecords | undefined;
  /** Present for a step of a row or a local run. Absent: the task's workflow has the board. */
  readonly localBoard?: BoardPort | undefined;
}

/** Returns the team of an attempt. Each task queue of a team starts with its name, which has no dot. */
export function teamOf({ namespace, taskQueue }: Pick<AttemptScope, 'namespace' | 'taskQueue'>): {
  namespace: string;
  cadre: string;
} {
  return { namespace, cadre: taskQueue.replace(/\..*/s, '') };
}

/** The store of a row's calls. */
export interface RowCallRecords extends CallStore {
  /** False if `task.say` cannot have sent a text to the row's steps. */
  readonly isSteerable: boolean;
  /** Absent: each call makes its own reservation. */
  readonly draws?: Draws | undefined;
  /** The requests of the row's range that wait for the store. Absent if an outage fails them. */
  readonly storeWaits?:
    | { onWait(listener: () => void): () => void; readonly unwritten?: UnwrittenResults }
    | undefined;
}

/** Work that runs as one attempt, in a Temporal activity or in a row. */
export type ScopedActivity<Request, Result> = (
  scope: AttemptScope,
  envelope: Envelope,
  request: Request,
) => Promise<Result>;

/** Returns `work` as a function that a Temporal worker can register. */
export function toActivity<Request, Result>(
  work: ScopedActivity<Request, Result>,
): (envelope: Envelope, request: Request) => Promise<Result> {
  return (envelope, request) => work(makeActivityScope(Context.current()), envelope, request);
}

export function makeActivityScope(activity: Context): AttemptScope {
  const { info, cancellationSignal: signal, log } = activity;
  const { namespace, taskQueue, activityType, activityId, attempt, isLocal, workflowExecution } = info;
  const task = workflowExecution?.workflowId ?? '';
  const startedAt = performance.now();
  const confirmHeartbeat = (details: unknown): Promise<void> =>
    activity.client.activity.heartbeat(info.taskToken, details, {
      serializationContext: { type: 'activity', namespace, activityId, workflowId: task, isLocal: false },
    });
  return {
    address: isLocal
      ? undefined
      : workflowExecution && { token: info.base64TaskToken, execution: workflowExecution, activityId },
    namespace,
    taskQueue,
    task,
    activityType,
    runId: workflowExecution?.runId,
    // A step keeps its activity id when it continues after a question or a delegation.
    activityKey: `${workflowExecution?.runId}/${activityId}/${info.scheduledTimestampMs}`,
    attempt,
    firstScheduledAt: info.scheduledTimestampMs,
    scheduledAt: info.currentAttemptScheduledTimestampMs,
    timeLimit: info.startToCloseTimeoutMs > 0 ? info.startToCloseTimeoutMs : Infinity,
    isLocal,
    signal,
    readCancellation: () => activity.cancellationDetails,
    log,
    heartbeatTimeout: isLocal ? undefined : info.heartbeatTimeoutMs,
    lastHeartbeat: info.heartbeatDetails,
    heartbeat: (details) => (isLocal ? undefined : activity.heartbeat(details)),
    isUndisturbed: hasClient(activity) ? () => isUndisturbed(activity.client, info, startedAt) : undefined,
    confirmHeartbeat: !isLocal && hasClient(activity) ? confirmHeartbeat : undefined,
  };
}

/** Returns false in a `MockActivityEnvironment`, whose `client` throws. */
function hasClient(activity: Context): boolean {
  try {
    return Boolean(activity.client);
  } catch {
    return false;
  }
}
