import type { TaskState } from '../../../core/event-log/state';

/** The task that has a row, or had it last. */
export interface RowTaskStatus {
  /** Id of the task, or of the task that resumed it after a terminate. */
  readonly id: string;
  /** Name of the hand-over that started it. Undefined for a task that 0.1.0+2 started. */
  readonly handOver: string | undefined;
  readonly kind: 'runs' | 'waitsForPerson' | 'waitsForSlot' | 'ended';
}

/** Access to the tasks that continue rows. */
export interface RowTasks {
  /** Starts the task `id` from `state`, unless a task with this id runs. Rejects after `deadline` (ms since 1970). */
  start(id: string, state: TaskState, handOver: string, deadline: number): Promise<void>;
  /** Returns undefined if there is no such task. */
  status(id: string): Promise<RowTaskStatus | undefined>;
  /** Returns the current state, with the usage of all recorded calls. */
  state(id: string): Promise<TaskState>;
  /** Lets a task continue that waits for a slot. */
  grantSlot(id: string): Promise<void>;
  /** Asks a task to return its row to the batch. */
  stop(id: string): Promise<void>;
}
