import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { Client, WorkflowHandle } from '@temporalio/client';
import { temporal as proto } from '@temporalio/proto';
import {
  type BatchInput,
  type RowChanges,
  type RowEvents,
  type RowRecord,
  addByAgent,
  addTotals,
  batchRoot,
} from '../core/batch';
import type { Budget } from '../../../core/budget/budget';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, type FailureInfo, type FailureType } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { BATCH_MEMO, PROGRESS_MEMO, USAGE_MEMO } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ModelUsage } from '../../../core/budget/usage';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { decodeArrayFromPayloads } from '../../../util/sdk-internals/sdk-client';
import { type ExecutionStatus, executionStatus } from '../../../client/listing/execution-status';
import { BatchReader, type EndedRow, type HalfDoneRow } from './batch-reader';
import { errorOfRun, startRun } from './batch-workflow';
import { type PausedBatch, estimateRest, isPause } from './batch-pause';
import type { BatchStart } from './batch-start';
import { RowFollower } from './follow-rows';
import { RowOrder } from './row-order';
import { StoredRows } from './stored-rows';
import { type UndoReport, undoReport } from './undo-report';
import { contextOfPending, lastFailureOf } from '../../../client/task/pending-steps';
import { unwrapRetriedFailure } from '../../../client/task/retried-failure';
import { type BatchTotals, NO_ROWS } from '../../../core/task/rows';
import { readThroughOutage } from './read-through-outage';
import { findUndo } from '../../../client/task/undo-status';
import type { UndoStatus } from '../../../core/saga/take-back';
import { refuseMapped } from './refuse-mapped';
import type { TaskWarning } from '../../../core/task/task-warning';

/** The result of one row. */
export type RowResult = {
  /** Position of the row in the rows that were given last, from 1. */
  readonly row: number;
  /** The number in the id `BATCH.row-NUMBER`. Present if it differs from `row` after an update. */
  readonly firstRow?: number;
  /** Present if the row has changed, and this is the result of its earlier input. */
  readonly outdated?: true;
  /** The field `id` of the row, if it has one. */
  readonly id?: string | number;
  readonly usage: readonly ModelUsage[];
} & (
  | {
      readonly kind: 'completed';
      readonly output: unknown;
      /** Doubts about the work, such as a write that never succeeded. Absent after a clean run. */
      readonly warnings?: readonly TaskWarning[];
    }
  | { readonly kind: 'failed'; readonly failure: FailureInfo }
);

/** The result of a row that has failed. */
export type FailedRow = RowResult & { readonly kind: 'failed' };

/** The state of a batch. */
export interface BatchStatus extends BatchTotals {
  readonly rows: number;
  readonly status: ExecutionStatus;
  /** Present if the undo of the completed rows was requested. */
  readonly undo?: UndoStatus;
  /** Error because of which the workers try some rows again, such as a missing artifact. Absent if there is none. */
  readonly lastFailure?: string;
  /** The reason why a failed batch has stopped, such as BudgetReached. */
  readonly failure?: FailureInfo;
  /** Present if the batch has stopped at its `limit`. */
  readonly paused?: PausedBatch;
  /** Present if the batch is a step of `map`: the id of its task. */
  readonly mappedBy?: string;
  /** The changes of the last update, if there was one. */
  readonly changes?: RowChanges;
}

const { PENDING_WORKFLOW_TASK_STATE_SCHEDULED } = proto.api.enums.v1.PendingWorkflowTaskState;
const NEVER = new AbortController().signal;

/** A batch that was started. Iterate over it to get the results as they come, in the order of the rows. */
export class BatchHandle implements AsyncIterable<RowResult> {
  private readonly workflow: WorkflowHandle;
  private readonly reader: BatchReader;
  readonly root: string;

  constructor(
    private readonly temporal: Client,
    private readonly artifacts: ArtifactStore,
    readonly id: string,
    private readonly input: BatchInput,
    /** The findings of `client.batch`. Undefined for a handle from `openBatch`. */
    readonly start?: BatchStart,
  ) {
    this.workflow = temporal.workflow.getHandle(id);
    this.root = batchRoot(id, input);
    this.reader = new BatchReader(temporal, artifacts, this.root, input);
  }

  get rows(): number {
    return this.input.rowCount;
  }

  get tenant(): string | undefined {
    return this.input.tenant;
  }

  /** The limits with which the batch runs. */
  get budget(): Budget | undefined {
    return this.input.budget?.given;
  }

  /** Number of times that the batch was updated or its failed rows were started again. */
  get retries(): number {
    return this.input.retries ?? 0;
  }

  /**
   * Returns each row's result. Rows that continue as ordinary tasks, for example because a person must answer, come last. If the
   * batch stops, returns all rows that have ended, and then throws the reason, such as BudgetReached.
   */
  [Symbol.asyncIterator](): AsyncGenerator<RowResult> {
    return this.results();
  }

  /** Returns the results like the handle itself. Waiting ends with the reason of `signal` when it aborts. */
  async *results(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<RowResult> {
    refuseUnknownOptions('batch.results', options, { signal: true });
    const { signal = NEVER } = options;
    const follower = new RowFollower(this.temporal, this.id, this.reader, signal);
    const order = await this.order();
    try {
      for await (const record of follower.rows(order))
        yield order.placed(await readThroughOutage(this.id, signal, () => rowResult(this.artifacts, record)));
    } catch (error) {
      // Only the caller that asked for the pause expects fewer results than rows.
      if (this.start?.limit === undefined || !isPause(this.input, failureInfo(error))) throw error;
    }
  }

  /** Returns the inputs of the results, in the order of the rows. */
  async *inputs(): AsyncGenerator {
    const rows = new StoredRows(this.artifacts, await this.reader.ranges());
    const { numbers } = await this.order();
    if (numbers === undefined) yield* rows;
    else for (const row of numbers) yield await rows.at(row);
  }

  /** Returns the results of the rows that have ended so far, in order. Does not wait, and needs no worker. */
  async *finished(): AsyncGenerator<RowResult> {
    const order = await this.order();
    for await (const record of order.arrange(this.records()))
      if (record.kind !== 'task') yield order.placed(await rowResult(this.artifacts, record));
  }

  /** Returns the first failed rows. Does not wait. */
  async failed({ limit = 100 }: { readonly limit?: number } = {}): Promise<FailedRow[]> {
    const failed: FailedRow[] = [];
    const order = await this.order();
    for await (const record of order.arrange(this.records())) {
      if (failed.length >= limit) break;
      if (record.kind === 'failed')
        failed.push({ ...order.placed(baseOf(record)), kind: 'failed', failure: record.failure });
    }
    return failed;
  }

  /** Returns the rows that have run some of their steps and have not ended. Needs no worker. */
  halfDone(): Promise<HalfDoneRow[]> {
    return this.reader.halfDone();
  }

  /** Counts the rows that have ended, and the cost of all runs of the batch. Needs no worker. */
  async status(): Promise<BatchStatus> {
    const description = await this.workflow.describe();
    const { raw, memo = {} } = description;
    const converter = this.temporal.options.loadedDataConverter;
    let all: BatchTotals = {
      ...NO_ROWS,
      ...(memo[PROGRESS_MEMO] as Partial<BatchTotals> | undefined),
      usage: (memo[USAGE_MEMO] as BatchTotals['usage'] | undefined) ?? {},
    };
    let problem: string | undefined;
    for (const pending of raw.pendingActivities ?? []) {
      const { heartbeatDetails } = pending;
      const lastFailure = pending.lastFailure && unwrapRetriedFailure(pending.lastFailure);
      // A worker that stops hands its rows to another one.
      if (lastFailure?.applicationFailureInfo?.type !== ('HandedBack' satisfies FailureType))
        problem = (await lastFailureOf(this.temporal, this.id, pending)) || problem;
      const context = contextOfPending(this.temporal, this.id, pending);
      const [details] = await decodeArrayFromPayloads(converter, heartbeatDetails?.payloads ?? [], context);
      if (isRecord(details)) all = addTotals(all, { ...NO_ROWS, ...details });
    }
    const status = executionStatus(description);
    const input = memo[BATCH_MEMO] as BatchInput;
    // Without a worker, the workflow has not counted the last ranges that ended.
    const isBehind = raw.pendingWorkflowTask?.state === PENDING_WORKFLOW_TASK_STATE_SCHEDULED;
    if (status === 'running' ? isBehind : status !== 'completed' || all.tasks > 0) {
      const stored = await this.readerOf(input).totals();
      if (stored.completed + stored.failed >= all.completed + all.failed) all = stored;
    }
    const failure = status === 'failed' ? failureInfo(await errorOfRun(this.temporal, this.id)) : undefined;
    const usage = addByAgent(input.usageBefore ?? {}, all.usage);
    const rows = input.rowCount;
    const paused = isPause(input, failure)
      ? await estimateRest(this.readerOf(input), input, rows - all.completed - all.failed)
      : undefined;
    const changes = input.updated?.changes;
    const undo = status === 'running' ? undefined : (await findUndo(this.temporal, this.id))?.status;
    return {
      ...all,
      usage,
      rows,
      status,
      ...omitUndefined({ lastFailure: problem, failure, paused, changes, undo, mappedBy: input.mapped?.by }),
    };
  }

  /**
   * Asks the batch to stop, also its rows that wait for a person. Finished steps stay recorded: starting the batch again
   * continues it. `undo`: also undoes the half-done rows, and waits until a worker has done so. Rows past their pivot are
   * completed instead. Undone steps run again if the batch continues.
   */
  cancel(options: { readonly undo: true }): Promise<UndoReport>;
  cancel(options?: { readonly undo?: boolean }): Promise<void>;
  async cancel(options: { readonly undo?: boolean } = {}): Promise<UndoReport | void> {
    refuseUnknownOptions('batch.cancel', options, { undo: true });
    const { undo = false } = options;
    if (undo) refuseMapped(this.id, this.input.mapped?.by);
    await this.workflow.cancel();
    if (this.input.version === 1) await this.cancelOldTasks();
    if (!undo) return undefined;
    const hasStopped = (await errorOfRun(this.temporal, this.id)) !== undefined;
    const { taskQueue, memo } = await this.workflow.describe();
    const input = memo?.[BATCH_MEMO] as BatchInput;
    const reader = this.readerOf(input);
    const before = await reader.halfDone();
    if (hasStopped) await this.undo(taskQueue, input);
    return undoReport(before, await reader.halfDone(), this.records(reader));
  }

  /**
   * Returns the input of a row as it was given, its events and its result. Undefined until the row has ended, for a row that
   * ended in a task, and for a number that no row has.
   */
  async row(
    row: number,
  ): Promise<{ result: RowResult; events: readonly RowEvents[]; input: unknown } | undefined> {
    const found = await this.reader.row(row);
    const record = found?.record;
    if (found === undefined || record === undefined || record.kind === 'task' || record.task)
      return undefined;
    return { input: found.input, result: await rowResult(this.artifacts, record), events: found.events };
  }

  private async order(): Promise<RowOrder> {
    return RowOrder.read(this.artifacts, this.input, await this.reader.ranges());
  }

  /** Starts a run that only undoes, and cancels it, so that it ends as cancelled. */
  private async undo(taskQueue: string, input: BatchInput): Promise<void> {
    const { temporal, id: workflowId } = this;
    const progress = await this.readerOf(input).undoProgress();
    if (progress === undefined) return;
    if (!(await startRun(temporal, { workflowId, taskQueue }, { ...input, undo: true }, progress))) {
      throw new CadreError(
        'TaskExists',
        `The batch ${workflowId} runs again, so no row was undone: cancel it again`,
      );
    }
    await this.workflow.cancel();
    const error = await errorOfRun(temporal, workflowId);
    if (error !== undefined && error.name !== 'Cancelled' && error.name !== 'BatchStopped') throw error;
  }

  /** Tasks that 0.1.0+2 started do not stop with their batch. A cancellation undoes them. */
  private async cancelOldTasks(): Promise<void> {
    for await (const record of this.records()) {
      if (record.kind === 'task') await this.temporal.workflow.getHandle(record.task).cancel();
    }
  }

  /** The failed rows may have been started again since this handle was made. */
  private readerOf(input: BatchInput): BatchReader {
    if (input.retries === this.input.retries) return this.reader;
    return new BatchReader(this.temporal, this.artifacts, this.root, input);
  }

  private async *records(reader = this.reader): AsyncGenerator<RowRecord> {
    for (const range of (await reader.ranges()).keys()) yield* (await reader.rows(range)).records;
  }
}

/** Returns the result of a row, with its output loaded. */
export async function rowResult(artifacts: ArtifactStore, record: EndedRow): Promise<RowResult> {
  const base = baseOf(record);
  if (record.kind === 'failed') return { ...base, kind: 'failed', failure: record.failure };
  const output = await load(artifacts, record.output);
  return { ...base, kind: 'completed', output, ...omitUndefined({ warnings: record.warnings }) };
}

function baseOf({ row, id, usage = [] }: RowRecord): Pick<RowResult, 'row' | 'id' | 'usage'> {
  return { row, ...omitUndefined({ id }), usage };
}
