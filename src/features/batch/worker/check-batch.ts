/** Validates the rows of a batch as a worker would, without running a step. */
import { affectedSteps } from './affected-steps';
import { checkRowFields } from './check-fields';
import { readRowInput, usedCells } from './typed-row';
import { type Task, checkedTaskInput, planOf } from '../../../activities/tasks/define-task';
import { queueRefused } from '../../../activities/tasks/queue-key';
import { type BatchOptions, READ_OPTIONS, checkReadOptions } from '../client/batch-options';
import { type RowSource, type TableFormat, formatOf, sourceOf } from '../client/given-rows';
import type { TaskView } from '../client/row-meanings';
import type { ReadOptions } from '../client/rows/source';
import { lineOf } from '../client/stored-rows';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { Plan } from '../../../core/task/plan';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { rowFileField } from './row-file-field';
import { NO_STORE } from '../../../storage/store-file';

export interface BatchCheck {
  readonly rows: number;
  readonly invalid: number;
  /** The invalid rows by problem, the most frequent first. */
  readonly problems: readonly RowProblem[];
}

export interface RowProblem {
  /** The message of the first row. The others differ only in their values. */
  readonly message: string;
  /** Positions of the rows, from 1. */
  readonly rows: readonly number[];
  /** Places of the first five rows in the file, such as `line 12`. */
  readonly places: readonly string[];
}

const PLACES = 5;
/** Quoted values and numbers in a message. The first group matches the names of fields, which are not values. */
const VALUES = /((?:field|column) "[^"]*")|"(?:[^"\\]|\\.)*"|\b\d+\b/g;

/** Validates all rows. Needs no server. Throws InputInvalid and InputTooLarge if the batch could not start. */
export async function checkBatch(
  task: Task,
  rows: BatchOptions['rows'],
  options: ReadOptions = {},
): Promise<BatchCheck & { readonly warnings: readonly string[] }> {
  refuseUnknownOptions('checkBatch', options, READ_OPTIONS);
  checkReadOptions({ ...options, rows });
  refuseWorkflow(task);
  const open = (): Promise<RowSource> =>
    sourceOf({ ...options, rows, fileField: rowFileField(task) }, NO_STORE);
  const ofFields = typeof rows === 'string' ? await checkRowFields(rows, task, await open()) : [];
  const source = await open();
  // A later row can decide the decimal separator of an earlier one, so a table is read twice.
  if (source.fromTable) for await (const _ of source.rows);
  const again = source.fromTable ? await open() : source;
  const check = await checkRows(task, asStored(again.rows), formatOf(source), (row) => source.place?.(row));
  if (check.rows === 0) throw new CadreError('InputInvalid', 'The batch has no rows');
  return { ...check, warnings: [...(source.warnings?.() ?? []), ...ofFields] };
}

export async function checkRows(
  task: Task,
  inputs: AsyncIterable<unknown>,
  format: TableFormat,
  place: (row: number) => string | undefined,
): Promise<BatchCheck> {
  const problems = new Map<string, { message: string; rows: number[]; places: string[] }>();
  let rows = 0;
  let invalid = 0;
  for await (const input of inputs) {
    rows += 1;
    try {
      await (task.plan ? planOf : checkedTaskInput)(task, readRowInput(task, input, format));
    } catch (error) {
      invalid += 1;
      const { message } = failureInfo(error);
      const key = message.replace(VALUES, '$1');
      const problem = problems.get(key) ?? { message, rows: [], places: [] };
      if (problem.rows.push(rows) <= PLACES) problem.places.push(place(rows) ?? `row ${rows}`);
      problems.set(key, problem);
    }
  }
  return { rows, invalid, problems: [...problems.values()].sort((a, b) => b.rows.length - a.rows.length) };
}

/** Returns the answers that an update needs from the task. */
export function viewOfTask(task: Task, artifacts: ArtifactStore): TaskView {
  return {
    read: (row, { decimals, dateOrders }) => usedCells(task, row, decimals, dateOrders),
    async affects(run, row, format) {
      try {
        return (await affectedSteps(task, run, readRowInput(task, row, format), artifacts)).length > 0;
      } catch (error) {
        if (isCadreError(error) && !error.retryable) return true;
        throw error;
      }
    },
  };
}

/** Returns the plan of each valid row. A task with `run` has none. */
export async function* planRows(
  task: Task,
  inputs: AsyncIterable<unknown>,
  format: TableFormat,
): AsyncGenerator<Plan> {
  if (task.plan === undefined) return;
  for await (const input of inputs) {
    try {
      yield await planOf(task, readRowInput(task, input, format));
    } catch {
      // `checkRows` reports an invalid row.
    }
  }
}

export function refuseWorkflow({ name, workflow, queue }: Task): void {
  if (queue !== undefined) throw queueRefused(name);
  if (workflow === undefined) return;
  throw new CadreError(
    'InputInvalid',
    `The task "${name}" is workflow code, which cannot run in a batch: choose another task`,
  );
}

async function* asStored(rows: RowSource['rows']): AsyncGenerator {
  let number = 0;
  for await (const row of rows) yield JSON.parse(lineOf(row, (number += 1)));
}
