/** Output of a batch that has stopped before its end. */
import type { BatchStatus, HalfDoneRow } from '../client';
import { continueAdvice, formatHalfDone, needsUndo, formatRows } from '../format/rows';
import { type Output, count, table } from '../../../cli-kit/output';
import { rowTaskId } from '../../../core/task/rows';
import { displayMessage } from '../../../core/naming/display-names';

const ROWS_SHOWN = 10;

export function hasStopped({ status }: BatchStatus): boolean {
  return status !== 'running' && status !== 'completed';
}

/** Writes the cause, the finished rows, the half-done rows, and how to continue. */
export function writeStop(
  id: string,
  batch: BatchStatus,
  halfDone: readonly HalfDoneRow[],
  output: Output,
): void {
  const { status, failure, rows } = batch;
  output.line(
    failure === undefined
      ? `${output.paint('yellow', '!')} The batch was ${status}.`
      : `${output.paint('red', '✗')} The batch has stopped. ${failure.type}: ${displayMessage(failure.message)}`,
  );
  output.line(`  ${count(rows, 'row')}: ${formatRows(batch)}`);
  if (batch.mappedBy !== undefined) {
    output.line(
      `  → npx --no-install cadre show ${batch.mappedBy}  shows the task that continues or undoes it`,
    );
    return;
  }
  writeHalfDone(id, halfDone, output);
  output.line(`  → ${continueAdvice(failure)}`);
}

/** Lists the first half-done rows. Rows with open effects come first. */
export function writeHalfDone(id: string, rows: readonly HalfDoneRow[], output: Output): void {
  if (rows.length === 0) return;
  output.line(`  ${count(rows.length, 'row is', 'rows are')} half done:`);
  const shown = rows.toSorted((a, b) => Number(needsUndo(b)) - Number(needsUndo(a))).slice(0, ROWS_SHOWN);
  for (const line of table(shown.map((one) => [rowTaskId(id, one.row), formatHalfDone(one)])))
    output.line(`    ${line}`);
  if (rows.length > ROWS_SHOWN) output.line(`    ${rows.length - ROWS_SHOWN} more: add --json to print all`);
  if (rows.some(({ inTask }) => inTask))
    output.line('  → npx --no-install cadre inbox  lists the rows that wait for a person');
  if (rows.some(needsUndo))
    output.line(
      `  → npx --no-install cadre cancel ${id} --undo  undoes them, or completes those past their pivot`,
    );
}
