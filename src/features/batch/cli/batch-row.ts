/** `cadre show` for a row that is not in a task. */
import type { FailedRow, RowResult } from '../client';
import { rowResult } from '../client/batch-handle';
import { halfDoneRow } from '../client/batch-reader';
import type { FoundRow } from '../client/read-row';
import type { RowEvents } from '../core/batch';
import { CadreError } from '../../../core/errors/failures';
import { oneLine } from '../../../core/text/one-line';
import { formatHalfDone } from '../format/rows';
import { EXIT } from '../../../cli-kit/exit';
import { type Output, stamp } from '../../../cli-kit/output';
import { isStepFailure } from '../../../core/source/error-source';
import { rowTaskId } from '../../../core/task/rows';
import type { TaskSource } from '../../../client/task/task-source';
import { displayMessage, displayStep } from '../../../core/naming/display-names';
import { writeWarnings } from '../../../cli-kit/task/write-warnings';
import { writeBoard } from '../../../cli-kit/task/write-board';
import { listNotes } from '../../../core/event-log/task-notes';
import type { TaskEvent } from '../../../core/event-log/event';

const INPUT_MAXIMUM_LENGTH = 1000;

export async function showRow(source: TaskSource, found: FoundRow, output: Output): Promise<void> {
  const { batch, row, input, events, run } = found;
  const result = await resultOf(source, found);
  const halfDone = result === undefined ? halfDoneRow(row, run) : undefined;
  const notes = listNotes(run.state);
  output.value({ ...(result ?? { row, kind: 'open', halfDone }), input, events, notes });
  const open = events.length === 0 ? 'not started' : 'not ended';
  output.line(
    `${output.paint('bold', rowTaskId(batch, row))}  ${result?.kind ?? (halfDone ? 'half done' : open)}`,
  );
  output.line(`  input  ${oneLine(JSON.stringify(input), INPUT_MAXIMUM_LENGTH)}`);
  if (halfDone !== undefined) output.line(`  steps  ${formatHalfDone(halfDone)}`);
  output.table(
    events.flatMap(({ at, events: all }) => all.map((event) => [stamp(at), event.type, formatStep(event)])),
  );
  writeBoard(notes, output);
  output.line();
  if (result === undefined)
    output.line(`  → npx --no-install cadre show ${batch}  shows the state of the batch`);
  else output.line(result.kind === 'failed' ? failureText(result, events, output) : resultText(result));
  if (result?.kind === 'completed') writeWarnings(result.warnings, output);
}

function formatStep(event: TaskEvent): string {
  if (event.type === 'notePosted') return displayStep(event.note.step);
  return 'step' in event && typeof event.step === 'string' ? displayStep(event.step) : '';
}

/** Writes only the result, and returns the exit code. */
export async function showRowResult(source: TaskSource, found: FoundRow, output: Output): Promise<number> {
  const task = rowTaskId(found.batch, found.row);
  const result = await resultOf(source, found);
  if (result === undefined) throw new CadreError('InputInvalid', `The row ${task} has no result yet`);
  if (result.kind === 'failed') {
    output.value({ task, error: result.failure });
    output.line(failureText(result, found.events, output));
    return EXIT.failed;
  }
  output.value({ task, result: result.output, warnings: result.warnings });
  if (!output.json) output.line(resultText(result));
  return EXIT.done;
}

async function resultOf({ artifacts }: TaskSource, { record }: FoundRow): Promise<RowResult | undefined> {
  return record === undefined || record.kind === 'task' ? undefined : rowResult(artifacts, record);
}

/** Returns the step that failed, and the type and message of its error. */
function failureText({ failure }: FailedRow, events: readonly RowEvents[], output: Output): string {
  const all = events.flatMap((one) => one.events);
  const failed = all.findLast(({ type }) => type === 'stepFailed');
  const step = failed?.type === 'stepFailed' ? `${displayStep(failed.step)}: ` : '';
  const source = all
    .filter(isStepFailure)
    .findLast((one) => one.source && failure.message.endsWith(one.failure.message))?.source;
  return `${output.paint('red', '✗')} ${step}${failure.type}: ${displayMessage(failure.message)}${source ? `\n  thrown at ${source}` : ''}`;
}

function resultText(result: RowResult & { readonly kind: 'completed' }): string {
  return typeof result.output === 'string' ? result.output : JSON.stringify(result.output, null, 2);
}
