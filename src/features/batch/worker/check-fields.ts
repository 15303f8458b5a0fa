/** Compares the names in a batch's rows with the fields of its task. */
import { basename } from 'node:path';
import { TaskFields } from './task-fields';
import type { Task } from '../../../activities/tasks/define-task';
import { type RowSource, sourceOf } from '../client/given-rows';
import type { ReadOptions } from '../client/rows/source';
import { CadreError } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { rowFileField } from './row-file-field';
import { findMisspeltName } from './find-misspelt-name';
import { NO_STORE } from '../../../storage/store-file';

/** Rows that are checked. One wrong row must not stop the others. */
const ROWS_CHECKED = 20;

/**
 * Throws InputInvalid if none of the first rows of `file` has all fields that the task requires. Each row
 * would fail, for example because of a wrong column name. Returns a warning if the task ignores columns.
 */
export async function checkFields(
  file: string,
  task: Task,
  options: ReadOptions = {},
): Promise<readonly string[]> {
  const source = await sourceOf({ ...options, rows: file, fileField: rowFileField(task) }, NO_STORE);
  return checkRowFields(file, task, source);
}

/** Like {@link checkFields}, for rows that were read from `file`. */
export async function checkRowFields(
  file: string,
  task: Task,
  { rows, fromTable, warnings }: RowSource,
): Promise<readonly string[]> {
  const source = file === '-' ? 'standard input' : basename(file);
  const sample: string[][] = [];
  for await (const row of rows) {
    if (fromTable) return checkColumns(task, row, source, warnings?.());
    if (sample.push(listNames(row)) === ROWS_CHECKED) break;
  }
  if (sample.length > 0) refuseMissingFields(task, source, sample, sample.flat());
  return [];
}

/**
 * Throws InputInvalid if the table of `row` lacks a required column, or has a misspelt one. Returns a warning if the
 * task ignores columns. A worker calls it before each row, because a client does not know the task's fields.
 * `notes`: the reader's warnings, which may explain missing columns.
 */
export function checkColumns(task: Task, row: unknown, source: string, notes?: readonly string[]): string[] {
  const fields = TaskFields.of(task);
  if (fields.all.length === 0 || fields.isPreprocessed) return [];
  const columns = listNames(row);
  const used = fields.match(columns);
  const filled = [...used.values()].map(({ name }) => name);
  refuseMissingFields(task, source, [filled], columns, notes);
  const unused = columns.filter((column) => !used.has(column) && !isId(column));
  if (fields.isOpen || unused.length === 0) return [];
  const misspelt = findMisspeltName(unused, listUnfilled(fields, filled));
  if (misspelt !== undefined) {
    const { name, field } = misspelt;
    throw new CadreError(
      'InputInvalid',
      `The column "${name}" of ${source} fills no field, and the field "${field}" has no column. Rename the column to "${field}", or add an empty column "${field}" if they differ`,
    );
  }
  const names = fields.all.map(({ name }) => name).join(', ');
  return [
    `The task "${task.name}" does not use these columns of ${source}: ${unused.join(', ')}. Its fields are ${names}`,
  ];
}

/** Throws InputInvalid if a row in JSON has a misspelt field. */
export function refuseMisspeltField(task: Task, row: unknown): void {
  const fields = TaskFields.of(task);
  if (fields.isOpen) return;
  const names = listNames(row);
  const unused = names.filter((one) => !isId(one) && !fields.all.some(({ name }) => name === one));
  const misspelt = unused.length === 0 ? undefined : findMisspeltName(unused, listUnfilled(fields, names));
  if (misspelt === undefined) return;
  const { name, field } = misspelt;
  throw new CadreError(
    'InputInvalid',
    `The task "${task.name}" has no field "${name}", and the row lacks the field "${field}". Rename it to "${field}", or remove it if they differ`,
  );
}

/** `filled`: the fields that each row has. `found`: the names in the file. */
function refuseMissingFields(
  task: Task,
  source: string,
  filled: readonly (readonly string[])[],
  found: readonly string[],
  notes: readonly string[] = [],
): void {
  const fields = TaskFields.of(task);
  const needed = fields.all.filter(({ isRequired }) => isRequired).map(({ name }) => name);
  if (fields.isPreprocessed || filled.some((names) => needed.every((name) => names.includes(name)))) return;
  const missing = needed.filter((name) => !filled.flat().includes(name));
  const has = found.length === 0 ? 'no fields' : `the fields ${[...new Set(found)].join(', ')}`;
  const lacks = missing.length === 0 ? '' : ` (missing: ${missing.join(', ')})`;
  const problem = `The rows of ${source} have ${has}; the task "${task.name}" needs ${needed.join(', ')}${lacks}`;
  throw new CadreError('InputInvalid', [problem, ...notes].join('. '));
}

function listNames(row: unknown): string[] {
  return isRecord(row) ? Object.keys(row) : [];
}

function listUnfilled({ all }: TaskFields, filled: readonly string[]): string[] {
  return all.map(({ name }) => name).filter((name) => !filled.includes(name));
}

/** The batch itself uses `id`. */
function isId(name: string): boolean {
  return name.toLowerCase() === 'id';
}
