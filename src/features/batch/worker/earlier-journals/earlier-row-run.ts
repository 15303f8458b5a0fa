/**
 * Continues the rows of 0.1.0+2. Its batches have version 1. Its workers recorded the steps of a row, but neither its
 * start nor its hand-over.
 */
import type { TaskEvent } from '../../../../core/event-log/event';
import type { RowChange, RowEntry } from '../../core/row-state';
import type { RowJournal } from '../row-journal';
import { type RowDependencies, type RowPast, RowRun } from '../row-run';

/** Returns undefined unless 0.1.0+2 started the batch, or wrote all of the row's `entries` in the journal. */
export function openEarlierRow(
  entries: readonly RowEntry[],
  log: RowJournal,
  input: unknown,
  past: RowPast,
  dependencies: RowDependencies,
): RowRun | undefined {
  const isUnplanned = entries.length > 0 && entries.every(({ version }) => version === undefined);
  if (!isUnplanned && dependencies.request.batch.version !== 1) return undefined;
  const unplanned = isUnplanned ? entries.flatMap(({ events }) => events) : undefined;
  return new EarlierRowRun(log, input, past, dependencies, unplanned);
}

class EarlierRowRun extends RowRun {
  constructor(
    log: RowJournal,
    input: unknown,
    past: RowPast,
    dependencies: RowDependencies,
    /** The events that were recorded without a start. */
    private readonly unplanned: readonly TaskEvent[] | undefined,
  ) {
    super(log, input, past, dependencies);
  }

  override async undo(): Promise<void> {
    if (this.log.state.plan === undefined && this.unplanned !== undefined) await this.begin();
    await super.undo();
  }

  protected override async recordStart(calls: RowChange): Promise<void> {
    const { log, unplanned } = this;
    const isVersion1 = this.dependencies.request.batch.version === 1;
    if (isVersion1 && (await this.hasUnrecordedTask())) return this.end({ kind: 'task', task: this.id });
    // Workers of 0.1.0+2 made calls before they recorded anything about the row.
    await super.recordStart(isVersion1 ? {} : calls);
    if (unplanned === undefined || log.facts.end) return;
    // The journal has these events already. Readers put the start before them.
    await log.durable();
    log.apply({ events: unplanned });
  }

  /** Returns true if a worker of 0.1.0+2 has handed the row to a task. */
  private async hasUnrecordedTask(): Promise<boolean> {
    if (this.past.earlier !== undefined && this.unplanned === undefined) return false;
    const task = await this.dependencies.rowTasks.status(this.id);
    return task !== undefined && task.handOver === undefined;
  }
}
