/** Follows a batch and yields each row once, when it has ended. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import type { RowRecord } from '../core/batch';
import { isBatchFault } from '../core/batch-fault';
import { rowsIn } from '../core/row-revisions';
import type { RowState } from '../core/row-state';
import { rememberRequest, savesKnowledge } from '../../../core/crdt/saving/memory';
import { CadreError } from '../../../core/errors/failures';
import { orAborted } from '../../../core/time/or-aborted';
import type { BatchReader, EndedRow, RangeRows } from './batch-reader';
import { errorOfRun } from './batch-workflow';
import { JournalStates } from './journal-states';
import type { RowOrder } from './row-order';
import { waitForClose } from './wait-for-close';
import { readThroughOutage } from './read-through-outage';

/** Time between two looks for results: this share of the time waited so far, within these limits in ms. */
const LOOK_SHARE = 1 / 5;
const LOOK_INTERVAL_MINIMUM = 5;
const LOOK_INTERVAL = 500;
/** Time in ms without results after which the client also asks whether the batch still runs. */
const CHECK_AFTER = 100;
/** Time in ms between two reads of a journal. They cost much more than a look for results. */
const JOURNAL_INTERVAL = 1000;
/** Maximum time in ms that a caller with all results waits for the end of the workflow. */
const END_TIME_LIMIT = 5000;
/** Time in ms without a look after which the watch stops. Its open request would keep the process alive. */
const WATCH_IDLE_LIMIT = 2 * LOOK_INTERVAL;

export class RowFollower {
  /** Present once the workflow has ended. `error` is undefined if it has completed. */
  private ended: { readonly error: Error | undefined } | undefined;
  /** The long poll for the close of the run. `idle` stops it if the caller asks for no more rows. */
  private watch: { readonly over: AbortController; readonly idle: NodeJS.Timeout } | undefined;
  private wake = (): void => undefined;

  constructor(
    private readonly temporal: Client,
    private readonly id: string,
    private readonly reader: BatchReader,
    private readonly signal: AbortSignal,
  ) {}

  /** Yields the rows in order, and those that had a task last. If the batch stops, throws after the last ended row. */
  async *rows(order: RowOrder): AsyncGenerator<EndedRow> {
    const postponed: number[][] = [];
    try {
      yield* order.arrange(this.firstPass(postponed));
      for (const [range, numbers] of postponed.entries())
        if (numbers.length > 0) yield* this.inOrder(range, numbers);
    } finally {
      this.stopWatch();
    }
    if (this.ended?.error !== undefined) throw this.ended.error;
    // A caller that also runs the worker may stop it after the last result, and the workflow would never end.
    const ended = errorOfRun(this.temporal, this.id).catch(() => undefined);
    await orAborted(Promise.race([ended, delay(END_TIME_LIMIT, undefined, { ref: false })]), this.signal);
  }

  private async *firstPass(postponed: number[][]): AsyncGenerator<EndedRow> {
    for (const [range, rows] of (await this.reader.ranges()).entries()) {
      yield* this.inOrder(range, rowsIn(rows), (postponed[range] = []));
    }
  }

  /** Yields the rows `numbers` of a range. If `postponed` is given, adds to it the rows that may take long. */
  private async *inOrder(
    range: number,
    numbers: readonly number[],
    postponed?: number[],
  ): AsyncGenerator<EndedRow> {
    let next = 0;
    for await (const { isFinished, records, states } of this.looks(range)) {
      const isStopped = this.ended?.error !== undefined;
      const byRow = new Map(records.map((record) => [record.row, record]));
      for (const row of numbers.slice(next)) {
        const record = byRow.get(row);
        if (record?.kind === 'completed' && !isStopped && awaitsSave(states.get(row))) break;
        const isFinal = record !== undefined && (isFinished || isStopped || !mayBeRequeued(record));
        const mayTakeLong = record ? record.task !== undefined || !isFinal : states.get(row)?.kind === 'task';
        if (postponed !== undefined && mayTakeLong) postponed.push(row);
        else if (isFinal && record.kind !== 'task') yield record;
        else if (!isStopped) break;
        next += 1;
      }
      if (next === numbers.length) return;
    }
  }

  /** Yields the rows of a range again and again. */
  private async *looks(range: number): AsyncGenerator<RangeRows> {
    const { reader, signal } = this;
    const journal = new JournalStates();
    const began = performance.now();
    for (let journalAt = JOURNAL_INTERVAL; ;) {
      signal.throwIfAborted();
      const waited = performance.now() - began;
      // The order matters: the last results are stored before the batch ends.
      if (waited > CHECK_AFTER) this.ended ??= await this.readEnd();
      const readsJournal = this.ended !== undefined || waited > journalAt;
      if (readsJournal) journalAt = waited + JOURNAL_INTERVAL;
      const rows = await readThroughOutage(this.id, signal, () =>
        readsJournal ? reader.rows(range, journal) : reader.finished(range),
      );
      if (this.ended !== undefined && this.ended.error === undefined && !rows?.isFinished) {
        throw new CadreError(
          'ArtifactMissing',
          `The results of the batch ${this.id} are not in the artifact store`,
        );
      }
      if (rows !== undefined) yield rows;
      if (waited > CHECK_AFTER && this.ended === undefined) this.watchEnd();
      await this.pause(Math.min(LOOK_INTERVAL, Math.max(LOOK_INTERVAL_MINIMUM, LOOK_SHARE * waited)));
    }
  }

  private pause(milliseconds: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.wake = resolve;
      delay(milliseconds, undefined, { signal: this.signal }).then(resolve, reject);
    });
  }

  /** Ends the pause when the run closes. A failure only stops the watch: {@link readEnd} reports it. */
  private watchEnd(): void {
    if (this.watch !== undefined) return void this.watch.idle.refresh();
    const over = new AbortController();
    this.watch = { over, idle: setTimeout(() => this.stopWatch(), WATCH_IDLE_LIMIT).unref() };
    const onClose = (): void => {
      if (!over.signal.aborted) this.stopWatch();
      this.wake();
    };
    waitForClose(this.temporal, this.id, over.signal).then(onClose, () => undefined);
  }

  private stopWatch(): void {
    clearTimeout(this.watch?.idle);
    this.watch?.over.abort();
    this.watch = undefined;
  }

  private async readEnd(): Promise<RowFollower['ended']> {
    const { name } = (await this.temporal.workflow.getHandle(this.id).describe()).status;
    if (name === 'RUNNING' || name === 'CONTINUED_AS_NEW') return undefined;
    return { error: await errorOfRun(this.temporal, this.id) };
  }
}

/** The result of a row is not final until its knowledge is saved. */
function awaitsSave(row: RowState | undefined): boolean {
  const request = row && rememberRequest(row.state);
  return request !== undefined && savesKnowledge(request);
}

function mayBeRequeued(record: RowRecord): boolean {
  return record.kind === 'failed' && isBatchFault(record.failure);
}
