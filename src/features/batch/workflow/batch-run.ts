/**
 * One run of a batch. Starts an activity for each range of rows and adds up their counts. The results are in
 * the artifact store.
 *
 * 1. Each lane runs one range at a time. The slots of all lanes add up to `atOnce`.
 * 2. A range stays open while its rows wait for people. It runs again when the task of such a row changes.
 * 3. The batch completes when all rows have ended. If it stops earlier, it first takes its rows back from
 *    their tasks.
 * 4. A run with a pause stops when the rows up to that pause have ended.
 */
import {
  ActivityCancellationType,
  type ActivityOptions,
  CancellationScope,
  condition,
  continueAsNew,
  log,
  proxyActivities,
  sleep,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import {
  type BatchInput,
  type BatchProgress,
  type OpenRange,
  type RangeOutcome,
  type RangeRequest,
  addTotals,
  batchRoot,
} from '../core/batch';
import { wallTimeReached } from '../../../core/budget/budget';
import { countOf } from '../../../core/text/count-of';
import { failureInfo, toApplicationFailure } from '../../../core/errors/failure-info';
import { CadreError } from '../../../core/errors/failures';
import { PROGRESS_MEMO, RANGE_ACTIVITY, USAGE_MEMO } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../../core/attempt/policy';
import type { RowAddress } from '../../../core/event-log/state';
import { type BatchTotals, NO_ROWS } from '../../../core/task/rows';
import { patched } from '../../../workflows/patches';

type RangeActivities = { [RANGE_ACTIVITY](request: RangeRequest): Promise<RangeOutcome> };

const ROWS_PER_ACTIVITY = 25;
const ACTIVITIES_MAXIMUM = 20;
/** Time in ms between checks of all waiting rows. A terminated task cannot notify its batch. */
const CHECK_INTERVAL = 24 * 60 * 60 * 1000;
/** Time in ms that a run which has undone its rows waits for the client's cancellation. */
const CANCEL_WAIT = 10_000;

const OPTIONS: ActivityOptions = {
  startToCloseTimeout: '30 days',
  heartbeatTimeout: DEFAULT_HEARTBEAT_TIMEOUT,
  retry: { initialInterval: '1 second', maximumInterval: '1 minute' },
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
  // A task that a person waits for goes first.
  priority: { priorityKey: 5 },
};
const { [RANGE_ACTIVITY]: runRange } = proxyActivities<RangeActivities>(OPTIONS);
/** Eager starts would put all ranges on the worker of this workflow. */
const { [RANGE_ACTIVITY]: shareRange } = proxyActivities<RangeActivities>({
  ...OPTIONS,
  allowEagerDispatch: false,
});
/** A batch must be able to stop while its artifact store is down. */
const { [RANGE_ACTIVITY]: stopRange } = proxyActivities<RangeActivities>({
  ...OPTIONS,
  retry: { maximumAttempts: 3 },
});

export class BatchRun {
  private next: number;
  /** Totals of the finished ranges. */
  private finished: BatchTotals;
  private readonly open: Map<number, OpenRange>;
  private readonly running = new Set<number>();
  private retryFollows: boolean;
  private stop: { readonly reason: unknown } | undefined;

  constructor(
    private readonly batch: BatchInput,
    { next, totals, open = [], retryFollows = false }: BatchProgress = { next: 0, totals: NO_ROWS },
  ) {
    this.next = next;
    this.retryFollows = retryFollows;
    this.finished = totals;
    this.open = new Map(open.map((one) => [one.range, one]));
  }

  async execute(): Promise<BatchTotals> {
    CancellationScope.current().cancelRequested.catch((reason: unknown) => (this.stop ??= { reason }));
    void CancellationScope.nonCancellable(() => this.watchWaitingRows());
    await Promise.all(this.lanes().map((slots) => this.runLane(slots)));
    if (this.isDone()) {
      const { pause } = this.batch;
      if (pause === undefined) return this.finished;
      const message = `The batch is paused at its limit of ${countOf(pause.limit, 'row')}`;
      throw toApplicationFailure(new CadreError('BatchStopped', message));
    }
    if (this.stop === undefined) {
      return continueAsNew(this.batch, {
        next: this.next,
        totals: this.finished,
        open: [...this.open.values()],
        retryFollows: this.retryFollows,
      });
    }
    if (patched('stops-all-ranges')) await this.forOpenRanges((request) => this.stopRange(request));
    throw this.stop.reason;
  }

  /** Undoes the half-done rows. The client cancels this run, so that the batch stays cancelled. */
  async undo(): Promise<never> {
    await this.forOpenRanges((request) =>
      runRange(request).then(
        (outcome) => this.count(request.range, outcome),
        (reason: unknown) => void (this.stop ??= { reason }),
      ),
    );
    if (this.stop !== undefined) throw this.stop.reason;
    if (this.batch.mapped === undefined) await sleep(CANCEL_WAIT);
    throw toApplicationFailure(new CadreError('BatchStopped', 'The half-done rows were undone'));
  }

  expectRetry(): void {
    this.retryFollows = true;
    this.rowChanged();
  }

  /** Marks the range of `row` to run again. Default: all open ranges. */
  rowChanged(row?: RowAddress): void {
    for (const one of row ? [this.open.get(row.range)] : this.open.values()) {
      if (one === undefined) continue;
      const { changed = [] } = one;
      this.open.set(one.range, {
        ...one,
        changed: !row || changed === 'all' ? 'all' : [...changed, row.row],
      });
    }
  }

  /** Number of ranges that this run covers. */
  private get rangeCount(): number {
    const { pause, rangeCount } = this.batch;
    return pause === undefined ? rangeCount : pause.range + 1;
  }

  /** Returns the number of slots of each lane. */
  private lanes(): number[] {
    const { atOnce } = this.batch;
    const length = Math.min(ACTIVITIES_MAXIMUM, this.rangeCount, Math.ceil(atOnce / ROWS_PER_ACTIVITY));
    return Array.from({ length }, (_, lane) => Math.ceil((atOnce - lane) / length));
  }

  private async runLane(atOnce: number): Promise<void> {
    while (!this.isOver()) {
      const due = this.due();
      if (due === undefined) {
        await CancellationScope.nonCancellable(() =>
          condition(() => this.isOver() || this.due() !== undefined),
        );
        continue;
      }
      const { changed = 'all', ...started } = due;
      const { range, totals, entries } = started;
      this.next = Math.max(this.next, range + 1);
      this.open.set(range, started);
      this.running.add(range);
      try {
        const request = {
          batch: this.batch,
          range,
          atOnce,
          counted: totals,
          ...omitUndefined({ entries }),
          retryFollows: this.retryFollows,
        };
        const run = this.lanes().length > 1 ? shareRange : runRange;
        this.count(range, await run(changed === 'all' ? request : { ...request, changed }));
      } catch (reason) {
        if (!patched('stops-all-ranges')) throw reason;
        this.stop ??= { reason };
      } finally {
        this.running.delete(range);
      }
    }
  }

  /** Returns the range to run next. Rows that a person has answered go before new rows. */
  private due(): OpenRange | undefined {
    for (const one of this.open.values()) if (one.changed && !this.running.has(one.range)) return one;
    return this.next < this.rangeCount ? { range: this.next, totals: NO_ROWS } : undefined;
  }

  private isDone(): boolean {
    return this.next >= this.rangeCount && this.open.size === 0;
  }

  private isOver(): boolean {
    return this.isDone() || this.stop !== undefined || workflowInfo().continueAsNewSuggested;
  }

  private count(range: number, { open, entries, ...totals }: RangeOutcome): void {
    if (open) this.open.set(range, { ...this.open.get(range), range, totals, ...omitUndefined({ entries }) });
    else {
      this.open.delete(range);
      this.finished = addTotals(this.finished, totals);
    }
    const all = [...this.open.values()].reduce((sum, one) => addTotals(sum, one.totals), this.finished);
    // Clients read the progress and the cost from the memo, which needs no worker.
    const { usage, ...counts } = all;
    upsertMemo({
      [PROGRESS_MEMO]: counts,
      ...(Object.keys(usage).length === 0 ? {} : { [USAGE_MEMO]: usage }),
    });
  }

  /** Enforces `wallTime` and finds terminated tasks while rows wait for people, when no activity would. */
  private async watchWaitingRows(): Promise<void> {
    const { budget } = this.batch;
    const until = budget?.until ?? Infinity;
    await condition(() => [...this.open.values()].some(({ totals }) => totals.tasks > 0));
    while (Date.now() < until) {
      await sleep(Math.min(CHECK_INTERVAL, until - Date.now()), { summary: 'check the waiting rows' });
      this.rowChanged();
    }
    const root = batchRoot(workflowInfo().workflowId, this.batch);
    this.stop ??= { reason: toApplicationFailure(wallTimeReached(root, budget ?? {})) };
  }

  private async stopRange(request: RangeRequest): Promise<void> {
    try {
      this.count(request.range, await stopRange({ ...request, stop: true }));
    } catch (error) {
      // A waiting task gets no slot from a closed batch, and then returns its row by itself.
      log.warn('The rows of a range could not be stopped', { range: request.range, ...failureInfo(error) });
    }
  }

  private async forOpenRanges(work: (request: RangeRequest) => Promise<void>): Promise<void> {
    const ranges = [...this.open.values()].values();
    const lane = async (atOnce: number): Promise<void> => {
      for (const { range, totals, entries } of ranges)
        await work({ batch: this.batch, range, atOnce, counted: totals, ...omitUndefined({ entries }) });
    };
    await CancellationScope.nonCancellable(() => Promise.all(this.lanes().map(lane)));
  }
}
