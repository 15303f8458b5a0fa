/** A task's side of `defineTask({ queue })`: its state, and its messages to and from the queue's workflow. */
import { isRecord } from '../values/json';
import { opaqueName } from '../naming/opaque-names';
import { boundaryOf } from './tenant-boundary';

/** The place of a task in its queue, from the last notice that it received. */
export interface QueueState {
  /** Hash of the key. */
  readonly key: string;
  /** Id of the task directly ahead. Present if this task waits, or ended before its turn. */
  readonly behind?: string;
  /** Present if the task got its turn. */
  readonly held?: true;
}

/** The task that holds a key. */
export interface QueueHolder {
  readonly id: string;
  /** True if it was terminated or timed out, and still holds the key. A resume frees it. */
  readonly needsResume: boolean;
}

/** Identifies a task to its queue. */
export interface QueueMember {
  /** Hash of the task's root, which its resumes and its undo share. */
  readonly ticket: string;
  /** The workflow id. */
  readonly id: string;
}

/** A task in a queue, and the run that receives its notices. */
export interface QueueEntry extends QueueMember {
  readonly runId: string;
  /** Default: `runId`. */
  readonly firstRunId?: string;
  /** Start of the task, or of the call that needs the key, in ms since 1970. Absent in earlier releases. */
  readonly startedAt?: number;
}

/** Checks the holder of the queue with this workflow id. Returns a time in ms if the key can be freed after it. */
export type CheckHolder = (queue: string) => Promise<number | undefined>;

/** Argument of the activity that joins a queue. */
export interface JoinRequest {
  /** Workflow id of the queue. */
  readonly queue: string;
  readonly entry: QueueEntry;
  /** True if the task has waited for a while, so the holder may have ended without leaving. */
  readonly checksHolder: boolean;
}

export type QueueEvent =
  /** The task waits in the queue of its key. `behind`: the id of the task directly ahead. */
  | { readonly type: 'queued'; readonly behind: string }
  /** It is the task's turn. */
  | { readonly type: 'dequeued' };

/** Signal from a queue to a task. */
export type QueueNotice = QueueEvent | { readonly type: 'full' };

/** Maximum number of tasks in one queue. With the longest ids, they fit into Temporal's payload of 2 MB. */
export const QUEUE_MAXIMUM_TASKS = 2000;

/** Returns the workflow id of the queue for a hashed key. Each tenant has its own queues. */
export function queueId(cadre: string, key: string, tenant: string | undefined): string {
  return `${cadre}.queue.${opaqueName(`${key}${boundaryOf({ tenant })}`)}`;
}

/** Returns the events of a notice. The workflow and the log share this function. */
export function noticeEvents(queue: QueueState | undefined, notice: unknown): QueueEvent[] {
  if (queue === undefined || !isRecord(notice)) return [];
  const { type, behind } = notice;
  if (type === 'dequeued') return [{ type }];
  return type === 'queued' && typeof behind === 'string' ? [{ type, behind }] : [];
}
