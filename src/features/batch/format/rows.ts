import type { HalfDoneRow } from '../client';
import { type FailureInfo, fixFor } from '../../../core/errors/failures';
import type { BatchTotals } from '../../../core/task/rows';

/** Returns text such as `1,933 completed, 67 failed, 4 with warnings`. */
export function formatRows({ completed, failed, tasks, warnings }: Omit<BatchTotals, 'usage'>): string {
  const number = (rows: number) => rows.toLocaleString('en-US');
  const others = tasks === 0 ? '' : `, ${number(tasks)} ${formatContinue(tasks)}`;
  const warned = warnings === undefined ? '' : `, ${number(warnings)} with warnings`;
  return `${number(completed)} completed, ${number(failed)} failed${warned}${others}`;
}

/** Returns the words after the number of rows that continue as tasks. */
export function formatContinue(rows: number): string {
  return rows === 1 ? 'continues as a task' : 'continue as tasks';
}

/** Returns text such as `completed: hold, price; to undo: hold`. */
export function formatHalfDone({ completed, undoable, pastPivot, inTask }: HalfDoneRow): string {
  if (inTask) return 'continues as a task';
  const undo = undoable.length === 0 ? 'nothing to undo' : `to undo: ${undoable.join(', ')}`;
  const rest = pastPivot ? 'past its pivot, can only be completed' : undo;
  return completed.length === 0 ? rest : `completed: ${completed.join(', ')}; ${rest}`;
}

/** Returns true if an undo of the batch would undo or complete the row. */
export function needsUndo({ undoable, pastPivot }: HalfDoneRow): boolean {
  return undoable.length > 0 || pastPivot;
}

/** Returns advice on how to continue a batch that has stopped. `mappedBy`: its task, if it is a map. */
export function continueAdvice(failure: FailureInfo | undefined, mappedBy?: string): string {
  if (mappedBy !== undefined)
    return `Only its task can continue or undo this batch. Run \`cadre show ${mappedBy}\` for the next step.`;
  const kept = 'Finished rows are kept and not paid again.';
  if (failure?.type === 'BudgetReached')
    return `To continue, run \`cadre batch\` with a larger --budget. ${kept}`;
  const fix = failure && failure.type !== 'BatchStopped' ? fixFor(failure.type) : undefined;
  return `${fix === undefined ? '' : `${fix} `}To continue, run the same \`cadre batch\` command again. ${kept}`;
}
