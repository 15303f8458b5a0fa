/** The pause after `limit` rows, and the estimate of the rest. */
import type { BatchInput, BatchPause } from '../core/batch';
import { rowsIn } from '../core/row-revisions';
import { RowState } from '../core/row-state';
import type { FailureInfo, FailureType } from '../../../core/errors/failures';
import { LOCAL_AT_ONCE } from '../../../core/task/rows';
import { usageOf } from '../../../core/task/usage';
import { totalOf } from '../../../core/budget/usage';
import type { BatchReader } from './batch-reader';

export interface PausedBatch {
  /** Number of rows that have not ended. */
  readonly remaining: number;
  /** Cost and time of these rows, from the mean of `sample` completed rows. Absent if no row has completed. */
  readonly estimate?: {
    readonly sample: number;
    readonly tokens: number;
    readonly microUsd: number;
    readonly milliseconds: number;
  };
}

/** No further range is read for a sample of this size. */
const SAMPLE_ROWS = 500;

/** Returns the pause after `limit` rows that have not ended. Undefined if no more than these are left. */
export async function pauseAfter(reader: BatchReader, limit: number): Promise<BatchPause | undefined> {
  let pause: BatchPause | undefined;
  let left = limit;
  for (const [range, rows] of (await reader.ranges()).entries()) {
    const ended = new Set((await reader.rows(range)).records.map(({ row }) => row));
    for (const row of rowsIn(rows).filter((one) => !ended.has(one))) {
      if (left === 0) return pause;
      pause = { limit, row, range };
      left -= 1;
    }
  }
  return undefined;
}

export function isPause({ pause, undo }: BatchInput, failure: FailureInfo | undefined): boolean {
  return pause !== undefined && !undo && failure?.type === ('BatchStopped' satisfies FailureType);
}

export async function estimateRest(
  reader: BatchReader,
  { pause, atOnce, hasDefaultAtOnce }: BatchInput,
  remaining: number,
): Promise<PausedBatch> {
  const sum = { sample: 0, tokens: 0, microUsd: 0, milliseconds: 0 };
  let slots = atOnce;
  for (let range = pause?.range ?? 0; range >= 0 && sum.sample < SAMPLE_ROWS; range -= 1) {
    for (const entries of (await reader.history(range)).entries.values()) {
      const row = new RowState(entries);
      if (row.kind !== 'completed') continue;
      const { tokens, microUsd } = totalOf(usageOf(row.state));
      if (hasDefaultAtOnce && row.facts.hasLocalLimit) slots = LOCAL_AT_ONCE;
      sum.sample += 1;
      sum.tokens += tokens;
      sum.microUsd += microUsd;
      sum.milliseconds += (entries.findLast(({ facts }) => facts?.end)?.at ?? 0) - (entries[0]?.at ?? 0);
    }
  }
  const { sample } = sum;
  if (sample === 0) return { remaining };
  const estimate = {
    sample,
    tokens: Math.round((sum.tokens / sample) * remaining),
    microUsd: Math.round((sum.microUsd / sample) * remaining),
    milliseconds: Math.round((sum.milliseconds / sample) * Math.ceil(remaining / slots)),
  };
  return { remaining, estimate };
}
