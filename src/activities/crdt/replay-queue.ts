/**
 * Replays the changes of parallel callbacks in their original order, whichever record is read first.
 *
 * 1. No change is replayed while a record is being read.
 * 2. The callback whose changes ended first returns first. Its caller then gets a turn to ask for its next record.
 * 3. The queue waits only for reads, and never for a callback, so it cannot block an agent.
 */
import { setImmediate } from 'node:timers/promises';

export interface Replay {
  /** The original position of the change. */
  readonly at: number;
  readonly apply: () => void;
}

interface WaitingRecord {
  /** Position of its last change. */
  readonly end: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class ReplayQueue {
  private readonly records: WaitingRecord[] = [];
  private replays: Replay[] = [];
  private reads = 0;
  private isScheduled = false;

  async holdDuring<Result>(read: () => Promise<Result>): Promise<Result> {
    this.reads += 1;
    try {
      return await read();
    } finally {
      this.reads -= 1;
      this.schedule();
    }
  }

  /** Resolves when the changes of one record have been applied. */
  add(replays: readonly Replay[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.replays = this.replays.concat(replays);
      this.records.push({ end: replays.at(-1)?.at ?? -1, resolve, reject });
      this.schedule();
    });
  }

  private schedule(): void {
    if (this.isScheduled || this.records.length === 0) return;
    this.isScheduled = true;
    void setImmediate().then(() => this.releaseFirst());
  }

  private releaseFirst(): void {
    this.isScheduled = false;
    if (this.reads > 0) return;
    const first = this.records.sort((a, b) => a.end - b.end).shift();
    if (first === undefined) return;
    const due = this.replays.filter(({ at }) => at <= first.end).sort((a, b) => a.at - b.at);
    this.replays = this.replays.filter(({ at }) => at > first.end);
    try {
      for (const { apply } of due) apply();
      first.resolve();
    } catch (error) {
      first.reject(error);
    }
    this.schedule();
  }
}
