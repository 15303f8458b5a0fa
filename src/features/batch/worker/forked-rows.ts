/** Reads the rows that the map of a fork reuses from the map of the original task. */
import { canonicalJson } from '../../../core/values/json';
import { forkedStep } from '../../../core/event-log/fork';
import { withoutUndone } from '../../../core/event-log/undone';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { TaskState } from '../../../core/event-log/state';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { RangeRequest } from '../core/batch';
import { RowState } from '../core/row-state';
import { readHistory } from '../storage/range-history';
import { StoredRange, readInputs, readRanges } from '../storage/stored-range';

/** The part of a row's state that a fork reuses. It has no cost, no keys and nothing to undo. */
export type ForkedRow = Pick<TaskState, 'plan' | 'steps' | 'calls' | 'assignments' | 'policies'>;

/** Returns the completed rows of the original that have the same number and input. `first`: number of the first input. */
export async function readForkedRows(
  artifacts: ArtifactStore,
  { batch, range }: RangeRequest,
  inputs: readonly unknown[],
  first: number,
): Promise<Map<number, ForkedRow>> {
  const rows = new Map<number, ForkedRow>();
  const { original } = batch;
  if (original === undefined || batch.undo) return rows;
  const { results, entries } = await readHistory(new StoredRange(artifacts, original.root, range));
  if (results.size === 0) return rows;
  const before = (await readRanges(artifacts, { ...batch, ranges: original.ranges }))[range];
  if (before?.first !== first) return rows;
  const earlierInputs = await readInputs(artifacts, before);
  for (const [index, input] of inputs.entries()) {
    const row = first + index;
    if (results.get(row)?.kind !== 'completed') continue;
    if (canonicalJson(input) !== canonicalJson(earlierInputs[index])) continue;
    const state = new RowState(entries.get(row)).snapshot();
    // The original takes saved knowledge back, so the row must learn it again.
    if ((state.saves ?? []).length === 0) rows.set(row, forkRow(state));
  }
  return rows;
}

/** Steps with a compensation run again, as do the steps that depend on them. */
function forkRow(completed: TaskState): ForkedRow {
  const state = withoutUndone(completed, new Set(completed.stack?.map(({ step }) => step)));
  const { plan, calls, assignments, policies } = state;
  const steps = Object.fromEntries(Object.keys(state.steps).map((id) => [id, forkedStep(state, id)]));
  return { steps, policies, ...omitUndefined({ plan, calls, assignments }) };
}
