import { existsSync, statSync } from 'node:fs';
import { type Budget, readBudget } from '../../../core/budget/budget';
import { inputInvalid } from '../../../core/errors/failures';
import { validName, validTaskId } from '../../../core/naming/names';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { type TaskScope, readScope } from '../../../core/task/task-scope';
import { AT_ONCE_MAXIMUM } from '../../../core/task/rows';
import { checkEncoding } from '../../../util/files/decode-text';
import type { ReadOptions } from './rows/source';

export interface BatchOptions extends TaskScope, ReadOptions {
  /** Name of a task of the configuration. Its plan runs for each row. */
  readonly task: string;
  /**
   * The inputs of the task, or a file with them: a table, JSON Lines, JSON, or a folder of documents.
   *
   * In a table, `(12.50)` and `12.50-` are negative numbers, and dates with two-digit years are refused. A column without
   * a header is named by its position, such as `column 1`. The page headers, footers and comments of a DOCX file are not read.
   */
  readonly rows: Iterable<unknown> | AsyncIterable<unknown> | string;
  /** If `rows` is a folder: the `file()` field of the task that gets each file. Default: rows get its `text`. */
  readonly fileField?: string | undefined;
  /** Default: made of the task, context, tenant and rows, so that the same batch continues if it is started again. */
  readonly id?: string;
  /** Largest number of rows that run at the same time. Default 50, or 4 if the team has a local model; 1 to 1,000. */
  readonly atOnce?: number;
  /** Limits for all rows together. A continued batch keeps each limit that this does not change. */
  readonly budget?: Budget;
  /** Runs the failed rows again, and applies changed rows like `update`. Completed steps run again only if they were undone. Default false. */
  readonly retryFailed?: boolean;
  /**
   * Continues the earlier batch of this file or `id` with changed rows. New rows and corrected failed rows run. Default false.
   *
   * It first stops a running batch, and refuses to remove a half-done row that has steps to undo or is past its pivot.
   * A corrected row keeps its idempotency keys, so it does not repeat a recorded `once`.
   */
  readonly update?: boolean;
  /** Like `update`, and also runs changed rows whose effects still stand. These effects are not undone. Default false. */
  readonly rerunChanged?: boolean;
  /** Pauses the batch after this many further rows. `status().paused` then has an estimate of the rest. */
  readonly limit?: number;
}

export const READ_OPTIONS = { encoding: true, sheet: true, acceptLines: true } as const;

const OPTIONS = {
  task: true,
  rows: true,
  fileField: true,
  ...READ_OPTIONS,
  id: true,
  atOnce: true,
  budget: true,
  context: true,
  tenant: true,
  retryFailed: true,
  update: true,
  rerunChanged: true,
  limit: true,
} as const;

/** Returns the options with a parsed budget. Throws InputInvalid and NameInvalid. */
export function checkedOptions(options: BatchOptions): BatchOptions {
  refuseUnknownOptions('client.batch', options, OPTIONS);
  const { task, id, atOnce = 1, limit = 1, budget } = options;
  if (id !== undefined) validTaskId(id);
  validName('task', task);
  if (options.fileField !== undefined && (typeof options.fileField !== 'string' || !isFolder(options.rows)))
    throw inputInvalid('`fileField`', 'the name of a field, with a folder in `rows`', options.fileField);
  checkReadOptions(options);
  if (!Number.isInteger(atOnce) || atOnce < 1 || atOnce > AT_ONCE_MAXIMUM)
    throw inputInvalid('`atOnce`', `a whole number from 1 to ${AT_ONCE_MAXIMUM}`, atOnce);
  if (!Number.isInteger(limit) || limit < 1) throw inputInvalid('`limit`', 'a whole number from 1', limit);
  for (const name of ['update', 'rerunChanged'] as const) {
    if (typeof (options[name] ?? false) !== 'boolean')
      throw inputInvalid(`\`${name}\``, 'true or false', options[name]);
  }
  return {
    ...options,
    ...readScope(options),
    ...(budget === undefined ? {} : { budget: readBudget(budget) }),
  };
}

/** Throws InputInvalid. */
export function checkReadOptions(options: ReadOptions & Pick<BatchOptions, 'rows'>): void {
  const { rows, encoding, sheet, acceptLines } = options;
  checkEncoding('InputInvalid', '`encoding`', encoding);
  if (sheet !== undefined && typeof sheet !== 'string')
    throw inputInvalid('`sheet`', 'the name of a sheet', sheet);
  if (acceptLines !== undefined && !(Array.isArray(acceptLines) && acceptLines.every(Number.isInteger)))
    throw inputInvalid('`acceptLines`', 'a list of line numbers', acceptLines);
  for (const [name, value] of Object.entries({ encoding, sheet, acceptLines })) {
    if (value !== undefined && typeof rows !== 'string')
      throw inputInvalid(`\`${name}\``, 'absent unless `rows` is a path', value);
  }
}

export function isFolder(rows: BatchOptions['rows']): boolean {
  return typeof rows === 'string' && existsSync(rows) && statSync(rows).isDirectory();
}

/** Returns true if changed rows continue the earlier batch. */
export function acceptsChanges({ update, retryFailed, rerunChanged }: BatchOptions): boolean {
  return [update, retryFailed, rerunChanged].includes(true);
}
