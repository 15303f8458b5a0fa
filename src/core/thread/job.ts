/** Background jobs, and the notices of their ends. Threads store these types, so only add fields. */
import type { FailureInfo } from '../errors/failures';
import type { TaskScope } from '../task/task-scope';
import { hashOf } from './turn';

/** A job as its thread lists it, before its task starts. */
export interface JobRecord extends TaskScope {
  /** The result of {@link jobId}. */
  readonly id: string;
  /** Name of the agent or the task. */
  readonly name: string;
  /** The turn that has started it. Its records have the id of the thread and the agent that answers. */
  readonly turn: string;
  /** In ms since 1970. */
  readonly at: number;
}

/** The end of a job, or of one of its resumes. */
export interface Notice {
  /** Id of the job. */
  readonly job: string;
  readonly name: string;
  /** A job that has reached its budget has failed with `BudgetReached`. */
  readonly status: 'completed' | 'failed' | 'cancelled' | 'terminated';
  /** The result of a completed job. A large one is a truncated text. */
  readonly result?: unknown;
  readonly failure?: Pick<FailureInfo, 'type' | 'message'>;
}

/** A job of a thread, as `thread.jobs()` returns it. */
export interface ThreadJob extends Pick<JobRecord, 'id' | 'name' | 'turn' | 'at'> {
  /** Id of its latest task, for `client.task`. It differs from `id` after a resume. */
  readonly task: string;
  /** `waiting`: it waits for a person. `undone`: its turn has taken it back. */
  readonly status: 'running' | 'waiting' | 'undone' | Notice['status'];
}

/** Returns the id of the task that the call with this idempotency key starts in the thread `key`. */
export function jobId(key: string, idempotencyKey: string): string {
  return `job-${key}-${hashOf([idempotencyKey]).slice(0, 12)}`;
}

/** Returns the job that `task` runs or resumes, and the key of its thread. Undefined for other tasks. */
export function jobOfTask(task: string): { readonly job: string; readonly key: string } | undefined {
  const [, job, key] = /^(job-([0-9a-f]{32})-[0-9a-f]{12})(?:\.resume)*$/.exec(task) ?? [];
  return job === undefined || key === undefined ? undefined : { job, key };
}
