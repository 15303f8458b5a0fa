/** Rules for rows that an update of the batch has changed or removed. */
import type { BatchInput, RowRange, RowRecord } from './batch';
import { callersOf } from '../../../core/delegation/call-tree';
import { CANCELLED } from '../../../core/engine/step-failure';
import { canonicalJson } from '../../../core/values/json';
import { type Plan, stepNeeds } from '../../../core/task/plan';
import { type TaskState, isUnsettled } from '../../../core/event-log/state';
import { listResultCompensations } from '../../../core/task/replacement';

/** Returns true if a result of an earlier generation still counts. Otherwise the row runs again. */
export function keepsResult(result: RowRecord, range: RowRange, { keepsFailed }: BatchInput): boolean {
  if (isRemoved(range, result.row)) return true;
  if (result.revision !== range.revisions?.[result.row]) return false;
  // A retry of an outdated row would use the input that the user has replaced.
  return result.kind !== 'failed' || keepsFailed === true || range.outdated?.[result.row] !== undefined;
}

export function isRemoved({ removed }: RowRange, row: number): boolean {
  return removed?.includes(row) === true;
}

/** Returns the record of a row that was removed before it ended. No input has its revision, so it runs if it returns. */
export function removedRecord(row: number): RowRecord {
  return {
    row,
    kind: 'failed',
    failure: { ...CANCELLED, message: 'An update removed the row' },
    revision: -1,
  };
}

/** Returns the steps that have completed or were interrupted, and were not undone. Waits and an unfinished `run` have no effects. */
export function standingSteps(state: TaskState): string[] {
  const undone = new Set(
    listResultCompensations(state)
      .filter(({ kind }) => kind === 'undone')
      .map(({ step }) => step),
  );
  return (state.plan?.steps ?? [])
    .filter(({ id, wait }) => !undone.has(id) && wait === undefined)
    .filter(({ id, run }) => state.steps[id]?.kind === 'completed' || (!run && isUnsettled(state, id)))
    .map(({ id }) => id);
}

/** Returns the planned steps that `plan` changes or drops, directly or through a step that they need. */
export function changedSteps(state: TaskState, plan: Plan | undefined): Set<string> {
  const before = state.plan?.steps.filter(({ call }) => call === undefined) ?? [];
  const after = new Set(plan?.steps.map((step) => canonicalJson(step)));
  const changed = new Set(before.filter((step) => !after.has(canonicalJson(step))).map(({ id }) => id));
  // The loop also visits the steps that it adds.
  for (const id of changed) for (const step of before) if (stepNeeds(step).includes(id)) changed.add(step.id);
  return changed;
}

/** Returns the standing steps that `plan` may change: changed steps and all their calls. */
export function outdatedSteps(state: TaskState, plan: Plan | undefined): string[] {
  const changed = changedSteps(state, plan);
  return standingSteps(state).filter((id) => changed.has(callersOf(state, id).at(-1)?.id ?? id));
}

/** Returns the numbers of a range's rows, without the removed ones. */
export function rowsIn(range: RowRange): number[] {
  return Array.from({ length: range.count }, (_, index) => range.first + index).filter(
    (row) => !isRemoved(range, row),
  );
}
