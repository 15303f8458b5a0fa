import { basename } from 'node:path';
import { TaskFields } from '../worker/task-fields';
import type { Task } from '../../../activities/tasks/define-task';
import { type RowSource, sourceOf } from '../client/given-rows';
import { CadreError } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { rowFileField } from '../worker/row-file-field';
import { refuseMisspeltColumns } from './refuse-misspelt-columns';
import { NO_STORE } from '../../../storage/store-file';

/** Rows that are checked. One wrong row must not stop the others. */
const ROWS_CHECKED = 20;

/**
 * Throws InputInvalid if none of the first rows of `file` has all fields that the task requires. Each row
 * would fail, for example because of a wrong column name. Returns a warning if the task ignores columns.
 */
export async function checkFields(file: string, task: Task, encoding?: string): Promise<readonly string[]> {
  const source = await sourceOf({ rows: file, encoding, fileField: rowFileField(task) }, NO_STORE);
  return checkRowFields(file, task, source);
}

/** Like {@link checkFields}, for rows that were read from `file`. */
export async function checkRowFields(
  file: string,
  task: Task,
  { rows, fromTable }: RowSource,
): Promise<readonly string[]> {
  const fields = TaskFields.of(task);
  if (fields.all.length === 0 || fields.isPreprocessed) return [];
  const needed = fields.all.filter(({ isRequired }) => isRequired).map(({ name }) => name);
  const source = file === '-' ? 'standard input' : basename(file);
  const found = new Set<string>();
  let missing = needed;
  let checked = 0;
  for await (const row of rows) {
    const columns = isRecord(row) ? Object.keys(row) : [];
    const names = fromTable ? [...fields.match(columns).values()].map(({ name }) => name) : columns;
    if (needed.every((name) => names.includes(name)))
      return fromTable ? unusedColumns(columns, task, source) : [];
    for (const column of columns) found.add(column);
    missing = missing.filter((name) => !names.includes(name));
    checked += 1;
    if (checked === ROWS_CHECKED) break;
  }
  if (checked === 0) return [];
  const has = found.size === 0 ? 'no fields' : `the fields ${[...found].join(', ')}`;
  const lacks = missing.length === 0 ? '' : ` (missing: ${missing.join(', ')})`;
  throw new CadreError(
    'InputInvalid',
    `The rows of ${source} have ${has}; the task "${task.name}" needs ${needed.join(', ')}${lacks}`,
  );
}

function unusedColumns(columns: readonly string[], task: Task, source: string): string[] {
  const fields = TaskFields.of(task);
  const used = fields.match(columns);
  // The batch itself uses `id`.
  const unused = columns.filter((column) => !used.has(column) && column.toLowerCase() !== 'id');
  if (fields.isOpen || unused.length === 0) return [];
  const filled = new Set(used.values());
  const unfilled = fields.all.filter((field) => !filled.has(field)).map(({ name }) => name);
  refuseMisspeltColumns(source, unused, unfilled);
  const names = fields.all.map(({ name }) => name).join(', ');
  return [
    `The task "${task.name}" does not use these columns of ${source}: ${unused.join(', ')}. Its fields are ${names}`,
  ];
}
