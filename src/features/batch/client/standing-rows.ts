/** Reads which rows of an earlier batch have work that a new batch would repeat. */
import { batchRoot, undoneRecord } from '../core/batch';
import { isRemoved, standingSteps } from '../core/row-revisions';
import { RowState } from '../core/row-state';
import type { BatchClient, KnownBatch } from './batch-index';
import { BatchReader } from './batch-reader';

export interface StandingRow {
  readonly row: number;
  readonly run: RowState;
  readonly isCompleted: boolean;
  /** False if the row may have steps that `run` lacks, now or later. */
  readonly isKnown: boolean;
}

/** Yields those of `rows` that have completed, have a standing step, or still run. */
export async function* listStandingRows(
  { temporal, artifacts }: BatchClient,
  { id, input, state }: KnownBatch,
  rows: Pick<ReadonlySet<number>, 'has'>,
): AsyncGenerator<StandingRow> {
  const reader = new BatchReader(temporal, artifacts, batchRoot(id, input), input);
  for (const [index, range] of (await reader.ranges()).entries()) {
    const numbers = Array.from({ length: range.count }, (_, offset) => range.first + offset);
    const wanted = numbers.filter((row) => rows.has(row));
    if (wanted.length === 0) continue;
    const { results, entries } = await reader.history(index);
    for (const row of wanted) {
      const result = results.get(row);
      const run = new RowState(entries.get(row));
      const isCompleted = result?.kind === 'completed';
      const stillRuns = state === 'running' && result === undefined && !isRemoved(range, row);
      // Only its task knows the effects of a row that was handed over.
      const isInTask = Boolean(run.facts.handOver) || result?.kind === 'task';
      const isKnown = !stillRuns && !isInTask && (!isCompleted || run.state.plan !== undefined);
      if (!isKnown || isCompleted || standingSteps(run.state).length > 0)
        yield { row, run, isCompleted, isKnown };
    }
  }
}

export async function isUndone({ artifacts }: BatchClient, { id, input }: KnownBatch): Promise<boolean> {
  return (await artifacts.recall(undoneRecord(batchRoot(id, input)))) !== undefined;
}
