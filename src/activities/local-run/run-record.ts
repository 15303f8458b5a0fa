import type { RunChange, RunState } from '../../core/engine/run-state';

/** The state of a task that runs in this process, and the log that makes it durable. */
export interface RunRecord extends Pick<RunState, 'state' | 'attemptsOf'> {
  /** Applies `change` at once. Changes become durable in their order. */
  record(change: RunChange): void;
  /** Resolves when all changes so far are durable. After a failed write, every call rejects. */
  durable(): Promise<void>;
}
