import { type RowChange, type RowEntry, RowState } from '../core/row-state';
import type { RunRecord } from '../../../activities/local-run/run-record';
import { telemetry } from '../../../activities/telemetry/telemetry';

/**
 * The state of a row, and its entries in the journal. Changes that follow each other without I/O become one
 * entry, such as the end of a step and the start of the next. An entry is written only after the one before.
 */
export class RowJournal extends RowState implements RunRecord {
  /** The time at which the row began or continued in this run of its batch, in ms since 1970. */
  startedAt: number | undefined;
  private pending: RowChange | undefined;
  private written: Promise<void> = Promise.resolve();

  /** `append` gets a function that returns the line, and calls it when the write begins. */
  constructor(
    readonly row: number,
    entries: readonly RowEntry[],
    private readonly append: (line: () => string) => Promise<void>,
  ) {
    super(entries);
    this.startedAt = entries[0]?.at;
  }

  record(change: RowChange): void {
    this.startedAt ??= Date.now();
    this.apply(change);
    for (const event of change.events ?? [])
      if (event.type === 'compensationFailed') telemetry.metrics?.compensationFailed(event.agent);
    const { pending } = this;
    this.pending = pending === undefined ? change : merged(pending, change);
    if (pending !== undefined) return;
    this.written = this.written.then(() => this.append(() => this.takeLine()));
    // Callers of `durable` get the error.
    this.written.catch(() => undefined);
  }

  durable(): Promise<void> {
    return this.written;
  }

  private takeLine(): string {
    const entry: RowEntry = { version: 2, row: this.row, at: Date.now(), events: [], ...this.pending };
    this.pending = undefined;
    return JSON.stringify(entry);
  }
}

function merged(a: RowChange, b: RowChange): RowChange {
  // A new state discards the attempts and the used time before it.
  const kept: RowChange = b.events?.some(({ type }) => type === 'taskResumed') ? {} : a;
  const { attempts } = kept;
  const timeUsed = b.timeUsed ?? kept.timeUsed;
  return {
    events: [...(a.events ?? []), ...(b.events ?? [])],
    ...((attempts ?? b.attempts) ? { attempts: { ...attempts, ...b.attempts } } : {}),
    ...(timeUsed === undefined ? {} : { timeUsed }),
    ...((a.facts ?? b.facts) ? { facts: { ...a.facts, ...b.facts } } : {}),
    ...((a.calls ?? b.calls) ? { calls: { ...a.calls, ...b.calls } } : {}),
    ...((a.blocks ?? b.blocks) ? { blocks: { ...a.blocks, ...b.blocks } } : {}),
  };
}
