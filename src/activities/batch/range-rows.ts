/** Reads the rows of a range, with all that earlier attempts and earlier runs of the batch have recorded. */
import type { RowRecord } from '../../core/batch';
import { outcomeOfTask, resumedEvent } from '../../core/batch/row-snapshots';
import { type RowEntry, RowState, entriesByRow } from '../../core/batch/row-state';
import type { RowTasks } from '../../core/batch/row-tasks';
import type { StoredRange } from '../../storage/stored-range';
import { RowJournal } from './row-journal';
import { type RowDependencies, RowRun } from './row-run';

export interface RangeRows {
  /** Results that are kept from before the failed rows were started again. */
  readonly kept: readonly RowRecord[];
  /** All other rows. */
  readonly runs: readonly RowRun[];
  /** The entries of all rows as lines of JSON. The list grows with the journal. */
  readonly lines: readonly string[];
}

/** Claims the journal of the range and returns its rows. `first`: the number of the first of `inputs`. */
export async function claimRows(
  stored: StoredRange,
  inputs: readonly unknown[],
  first: number,
  dependencies: RowDependencies,
): Promise<RangeRows> {
  const earlier = stored.earlier();
  const results = (await earlier?.results()) ?? [];
  const before = entriesByRow((await earlier?.entries()) ?? []);
  const journal = entriesByRow((await stored.journal.claim()) as RowEntry[]);
  const kept: RowRecord[] = [];
  const runs: RowRun[] = [];
  const lines: string[] = [];
  const append = (take: () => string): Promise<void> =>
    stored.journal.append(() => {
      const line = take();
      lines.push(line);
      return line;
    });
  for (const [index, input] of inputs.entries()) {
    const row = first + index;
    const result = results[index];
    const entries = journal.get(row) ?? [];
    const isOld = entries.length > 0 && entries.every(({ version }) => version === undefined);
    const hasBegun = entries.length > 0 && !isOld;
    const past =
      result && result.kind !== 'completed' && !hasBegun ? new RowState(before.get(row)) : undefined;
    if (past?.kind === 'task' && past.facts.handOver) {
      const log = new RowJournal(row, [], append);
      log.record({ events: [resumedEvent(past.snapshot())], facts: { ...past.facts, counted: past.usage } });
      runs.push(new RowRun(log, input, {}, dependencies));
      continue;
    }
    const failed = result && past && (await failedRow(result, past, dependencies.rowTasks));
    const isKept = result !== undefined && !hasBegun && failed === undefined;
    for (const entry of isKept ? (before.get(row) ?? []) : entries) lines.push(JSON.stringify(entry));
    if (isKept) kept.push(result);
    else {
      const unplanned = isOld ? entries.flatMap(({ events }) => events) : undefined;
      runs.push(
        new RowRun(
          new RowJournal(row, isOld ? [] : entries, append),
          input,
          { failed, unplanned },
          dependencies,
        ),
      );
    }
  }
  return { kept, runs, lines };
}

/** Returns the last state of a row, or undefined if it has not failed. */
async function failedRow(
  result: RowRecord,
  past: RowState,
  rowTasks: RowTasks,
): Promise<RowState | undefined> {
  // A row whose task was lost may have completed.
  if (result.kind !== 'task') return past.facts.handOver ? undefined : past;
  const status = await rowTasks.status(result.task);
  const state = status?.kind === 'ended' ? await rowTasks.state(status.id) : undefined;
  if (state === undefined || outcomeOfTask(state).kind !== 'failed') return undefined;
  return new RowState([{ row: result.row, at: 0, events: [resumedEvent(state)] }]);
}
