import type { RunRecord } from '../../activities/local-run/run-record';
import { type RunChange, RunState } from '../../core/engine/run-state';
import type { TaskEvent } from '../../core/event-log/event';

/** The record of a task that no other process continues. */
export class MemoryRecord extends RunState implements RunRecord {
  /** The records of the rows of its maps, by names such as `map.3`. */
  readonly rows = new Map<string, MemoryRecord>();

  constructor(private readonly onEvent?: (event: TaskEvent) => void) {
    super();
  }

  record(change: RunChange): void {
    this.apply(change);
    for (const event of change.events ?? []) this.onEvent?.(event);
  }

  rowOf(name: string): MemoryRecord {
    const row = this.rows.get(name) ?? new MemoryRecord();
    this.rows.set(name, row);
    return row;
  }

  durable(): Promise<void> {
    return Promise.resolve();
  }
}
