/**
 * Runs the rows of a range in its slots, until each row has ended or waits for a person.
 *
 * 1. At most `atOnce` rows hold a slot, whether they run here or in their tasks.
 * 2. Rows that a person has answered get a slot before new rows.
 * 3. If several consecutive rows fail because of the setup, the range stops. These rows start again when the
 *    batch continues.
 */
import { ApplicationFailure } from '@temporalio/common';
import type { RangeRequest } from '../core/batch';
import { isBatchFault } from '../core/batch-fault';
import type { FailureInfo } from '../../../core/errors/failures';
import type { RangeStop } from './range-stop';
import type { RowRun } from './row-run';

/** Number of consecutive failures that shows a fault of the whole batch. */
const FAULTS_MAXIMUM = 5;
/** Rows that wait for a person are checked in turns: this many per interval (in ms). */
const CHECKS_AT_ONCE = 10;
const CHECK_INTERVAL = 1000;

export class RangeRun {
  private readonly queue: RowRun[] = [];
  private readonly waiting: RowRun[] = [];
  private running = 0;
  /** The rows that ended last, if the setup made all of them fail. */
  private faulty: RowRun[] = [];
  private hasFault = false;
  private readonly errors: unknown[] = [];
  private wake: () => void = () => undefined;

  constructor(
    rows: readonly RowRun[],
    private readonly request: RangeRequest,
    private readonly stop: RangeStop,
  ) {
    if (!rows.some(({ log }) => log.kind === 'completed')) this.faulty = rows.filter((row) => faultOf(row));
    for (const row of rows) {
      const { facts, row: number } = row.log;
      if (facts.end) continue;
      if (!facts.handOver) this.queue.push(row);
      else if (request.changed?.includes(number) === false) this.waiting.push(row);
      else this.queue.unshift(row);
    }
  }

  /** Never rejects: the stop of the range has the reason. */
  async execute(): Promise<void> {
    const timer = setInterval(() => this.checkWaiting(), CHECK_INTERVAL);
    for (;;) {
      while (this.running < this.request.atOnce && this.stop.stopped === undefined) {
        const row = this.queue.shift();
        if (row === undefined) break;
        void this.run(row);
      }
      if (this.running === 0) break;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
    clearInterval(timer);
    for (const error of this.errors) this.stop.drain(error);
    if (this.hasFault) for (const row of this.faulty) row.requeue();
  }

  private async run(row: RowRun): Promise<void> {
    const { stop, batch } = this.request;
    this.running += 1;
    try {
      if (stop) await row.recall();
      else if (batch.undo) await row.undo();
      else {
        await row.advance();
        if (row.log.facts.end) this.checkFault(row);
        else this.waiting.push(row);
      }
    } catch (error) {
      // A row that cannot be completed must not keep the others from being stopped or undone.
      if (stop || batch.undo) this.errors.push(error);
      else this.stop.drain(error);
    } finally {
      this.running -= 1;
      this.wake();
    }
  }

  private checkWaiting(): void {
    for (const row of this.waiting.splice(0, CHECKS_AT_ONCE)) {
      const enqueue = (hasChanged: boolean): void => {
        if (hasChanged) this.queue.unshift(row);
        else this.waiting.push(row);
        this.wake();
      };
      // A task also notifies the workflow, so a failed check loses nothing.
      row.hasChanged().then(enqueue, () => enqueue(false));
    }
  }

  private checkFault(row: RowRun): void {
    if (row.log.kind === 'completed' && !this.hasFault) this.faulty = [];
    const fault = faultOf(row);
    if (fault === undefined) return;
    this.faulty.push(row);
    // Requeued rows do not count. Otherwise a few rows that a provider refuses would block all others.
    const count = this.faulty.filter(({ log }) => !log.facts.requeued).length;
    const hasMore =
      this.request.batch.pause !== undefined ||
      this.queue.length + this.waiting.length > 0 ||
      this.request.range + 1 < this.request.batch.rangeCount;
    if (count < FAULTS_MAXIMUM || !hasMore) return;
    this.hasFault = true;
    this.stop.drain(ApplicationFailure.nonRetryable(fault.message, fault.type));
  }
}

function faultOf({ log: { facts } }: RowRun): FailureInfo | undefined {
  return facts.end?.kind === 'failed' && isBatchFault(facts.end.failure) ? facts.end.failure : undefined;
}
