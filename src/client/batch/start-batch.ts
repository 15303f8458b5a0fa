/** Stores the rows of a batch, and starts or continues it. */
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@temporalio/client';
import { type BatchInput, type RowRange, batchId, batchRoot } from '../../core/batch';
import { type Budget, readBudget, taskBudget } from '../../core/budget/budget';
import { CadreError, inputInvalid } from '../../core/failures';
import {
  BATCH_MEMO,
  RETRY_FOLLOWS_SIGNAL,
  ROW_CHANGED_SIGNAL,
  taskQueue,
  validName,
  validTaskId,
} from '../../core/names';
import { omitUndefined } from '../../core/omit-undefined';
import { strictJson } from '../../core/strict-json';
import type { ArtifactStore } from '../../storage/artifact-store';
import { warnOfIgnored, warnOfUnknown } from '../../storage/warn-of-options';
import { type RowsOfFile, rowsOfFile } from '../batch-rows';
import { unlessNotFound } from '../grpc-status';
import { BatchHandle } from './batch-handle';
import { errorOfRun, inputOfRun, startRun } from './batch-workflow';

export interface BatchOptions {
  /** Name of a task of the configuration. Its plan runs for each row. */
  readonly task: string;
  /** The inputs of the task, or a file with them: JSON Lines, JSON, CSV, TSV, or a folder of text files. */
  readonly rows: Iterable<unknown> | AsyncIterable<unknown> | string;
  /** Default: made of the task and the rows, so that the same batch continues if it is started again. */
  readonly id?: string;
  /** Largest number of rows that run at the same time. Default 50; 1 to 1,000. */
  readonly atOnce?: number;
  /** Limits for all rows together. */
  readonly budget?: Budget;
  /** Runs the failed rows of a finished batch again. Completed steps run again only if they were undone. Default false. */
  readonly retryFailed?: boolean;
}

interface BatchClient {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
}

/** Receives notices about the start of a batch. */
export interface StartListener {
  ignored(option: 'atOnce' | 'budget' | 'retryFailed', reason: string): void;
  /** Called if the start must wait for the end of the current run. */
  waits?(id: string): void;
}

const OPTIONS = { task: true, rows: true, id: true, atOnce: true, budget: true, retryFailed: true } as const;
const RANGE_ROWS = 500;
const RANGE_BYTES = 1024 * 1024;
const ROW_MAXIMUM_BYTES = 1024 * 1024;
const AT_ONCE_MAXIMUM = 1000;

/** Stores the rows and starts the batch, unless it runs already. Throws InputInvalid and InputTooLarge before it starts. */
export async function startBatch(
  { temporal, cadre, artifacts }: BatchClient,
  options: BatchOptions,
  listener: StartListener = {
    ignored: (option, reason) => warnOfIgnored('client.batch', options, [option], reason),
  },
): Promise<BatchHandle> {
  warnOfUnknown('client.batch', options, OPTIONS);
  const { task, rows, id: givenId, atOnce = 50, budget, retryFailed = false } = options;
  if (givenId !== undefined) validTaskId(givenId);
  validName('task', task);
  if (!Number.isInteger(atOnce) || atOnce < 1 || atOnce > AT_ONCE_MAXIMUM)
    throw inputInvalid('`atOnce`', `a whole number from 1 to ${AT_ONCE_MAXIMUM}`, atOnce);
  const given = budget === undefined ? undefined : readBudget(budget);
  const {
    rows: list,
    fromTable,
    decimals,
  }: Omit<RowsOfFile, 'rows'> & Pick<BatchOptions, 'rows'> = typeof rows === 'string'
    ? await rowsOfFile(rows)
    : { rows, fromTable: false };
  const ranges = await storeRows(artifacts, list);
  const last = ranges.at(-1);
  if (last === undefined) throw new CadreError('InputInvalid', 'The batch has no rows');
  const stored = await artifacts.put(Buffer.from(JSON.stringify(ranges)));
  const id = givenId ?? batchId({ task, ranges: stored });
  const root = batchRoot(id, { task, ranges: stored });
  const first: BatchInput = {
    version: 2,
    task,
    ranges: stored,
    rangeCount: ranges.length,
    rowCount: last.first + last.count - 1,
    atOnce,
    ...(fromTable ? { fromTable, ...omitUndefined({ decimals: decimals?.() }) } : {}),
    ...budgetOf(root, given),
  };
  const run = {
    workflowId: id,
    taskQueue: taskQueue(cadre),
    workflowIdReusePolicy: 'REJECT_DUPLICATE',
  } as const;
  const isNew = await startRun(temporal, run, first);
  const input = isNew
    ? first
    : await continueBatch({ temporal, cadre, artifacts }, id, first, retryFailed, listener);
  if (isNew && retryFailed) listener.ignored('retryFailed', `the batch ${id} is new, so all its rows run`);
  if (options.atOnce !== undefined && atOnce !== input.atOnce)
    listener.ignored('atOnce', await whyUnchanged(temporal, id, `${input.atOnce} at once`));
  if (
    given !== undefined &&
    !isDeepStrictEqual(omitUndefined(given), omitUndefined(input.budget?.given ?? {}))
  )
    listener.ignored(
      'budget',
      await whyUnchanged(temporal, id, input.budget ? 'another budget' : 'no budget'),
    );
  return new BatchHandle(temporal, artifacts, id, input);
}

async function whyUnchanged(temporal: Client, id: string, setting: string): Promise<string> {
  const { status } = await temporal.workflow.getHandle(id).describe();
  return status.name === 'COMPLETED'
    ? `the batch ${id} has completed. To run its rows again, choose another id`
    : `the batch ${id} already runs with ${setting}. Stop it with \`cadre cancel ${id}\`, then start it again`;
}

/**
 * Continues a batch that has stopped, or starts its failed rows again. A batch that runs or has completed stays as it is.
 * Returns the input of its last run.
 */
async function continueBatch(
  { temporal, cadre, artifacts }: BatchClient,
  id: string,
  wanted: BatchInput,
  retryFailed: boolean,
  listener: StartListener,
): Promise<BatchInput> {
  const workflow = temporal.workflow.getHandle(id);
  const { memo, status, raw } = await workflow.describe();
  const earlier = memo?.[BATCH_MEMO] as BatchInput | undefined;
  if (earlier === undefined || batchRoot(id, earlier) !== batchRoot(id, wanted)) {
    throw new CadreError('TaskExists', `"${id}" exists, with another task or other rows: choose another id`);
  }
  const { version, retries, usageBefore, undo } = earlier;
  if (status.name === 'RUNNING' && !undo && !raw.workflowExtendedInfo?.cancelRequested) {
    await workflow.signal(retryFailed ? RETRY_FOLLOWS_SIGNAL : ROW_CHANGED_SIGNAL).catch(unlessNotFound);
    if (!retryFailed) return earlier;
  }
  if (status.name === 'RUNNING') listener.waits?.(id);
  const cause = await errorOfRun(temporal, id);
  if (cause === undefined && !retryFailed) return earlier;
  if (cause !== undefined && retryFailed && retries === undefined) {
    const message = 'The batch has not finished: run it to its end before its failed rows run again';
    throw new CadreError('InputInvalid', message, { cause });
  }
  const past =
    cause === undefined
      ? {
          retries: (retries ?? 0) + 1,
          usageBefore: (await new BatchHandle(temporal, artifacts, id, earlier).status()).usage,
        }
      : omitUndefined({ retries, usageBefore });
  const budget = budgetOf(batchRoot(id, wanted), wanted.budget?.given, earlier);
  await startRun(
    temporal,
    { workflowId: id, taskQueue: taskQueue(cadre) },
    { ...wanted, version, ...past, ...budget },
  );
  // Another client may have been first.
  return (await workflow.describe()).memo?.[BATCH_MEMO] as BatchInput;
}

/** Returns a batch that was started before; undefined if there is none with that id. Needs no worker. */
export async function openBatch(
  { temporal, artifacts }: { temporal: Client; artifacts: ArtifactStore },
  id: string,
): Promise<BatchHandle | undefined> {
  const input = await inputOfRun(temporal, id);
  return input && new BatchHandle(temporal, artifacts, id, input);
}

/** Limits with the highest revision count, so a batch that continues with a larger budget gets it. */
function budgetOf(root: string, given: Budget | undefined, earlier?: BatchInput): Pick<BatchInput, 'budget'> {
  if (given === undefined) return {};
  const now = Date.now();
  const revision = Math.max(Math.floor(now / 1000), (earlier?.budget?.lines[0]?.revision ?? 0) + 1);
  const { lines = [], until, depth } = taskBudget(root, now, { budget: given, revision }) ?? {};
  return { budget: { given, lines, ...omitUndefined({ until, depth }) } };
}

/** Stores the rows in parts of at most 500 rows and about 1 MB. */
async function storeRows(
  artifacts: ArtifactStore,
  rows: Iterable<unknown> | AsyncIterable<unknown>,
): Promise<RowRange[]> {
  const ranges: RowRange[] = [];
  let first = 1;
  let lines: string[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    if (lines.length === 0) return;
    ranges.push({ rows: await artifacts.put(Buffer.from(lines.join('\n'))), first, count: lines.length });
    first += lines.length;
    lines = [];
    bytes = 0;
  };
  for await (const row of rows) {
    const number = first + lines.length;
    const line = lineOf(row, number);
    const size = Buffer.byteLength(line);
    if (size > ROW_MAXIMUM_BYTES) {
      const message = `Row ${number} has ${size} bytes of JSON; the limit is ${ROW_MAXIMUM_BYTES}: pass large values by path`;
      throw new CadreError('InputTooLarge', message);
    }
    if (lines.length === RANGE_ROWS || bytes + size > RANGE_BYTES) await flush();
    lines.push(line);
    bytes += size;
  }
  await flush();
  return ranges;
}

function lineOf(row: unknown, number: number): string {
  const line = strictJson(row);
  if (line === undefined) throw inputInvalid(`row ${number}`, 'a value that JSON can hold', typeof row);
  return line;
}
