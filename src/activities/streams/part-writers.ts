import type { StreamStore } from '../../storage/streams/stream-store';
import { WriteRounds } from './write-rounds';

/** Time in ms for which an attempt waits for its last append. A store that takes longer counts as slow. */
const FLUSH_TIME = 1000;

/** The stream store of a worker, which all its attempts share. */
export class PartWriters {
  /** Present if the store collects pieces for longer than `interval`. */
  readonly rounds: WriteRounds | undefined;
  /** True if the last append failed or was slow. Attempts then end without waiting for the store. */
  private isSlow = false;
  private readonly flushing = new Set<Promise<void>>();

  constructor(
    private readonly store: StreamStore,
    private readonly warn: (message: string, error: unknown) => void,
  ) {
    this.rounds = store.pieceInterval === undefined ? undefined : new WriteRounds(store.pieceInterval);
  }

  get interval(): number {
    return this.store.interval;
  }

  /** Returns false if the append failed. */
  async append(stream: string, lines: readonly string[]): Promise<boolean> {
    const began = performance.now();
    try {
      await this.store.append(stream, lines);
      this.isSlow = performance.now() - began > FLUSH_TIME;
      return true;
    } catch (error) {
      if (!this.isSlow)
        this.warn('Live output cannot be stored. Readers get answers when their step ends', error);
      this.isSlow = true;
      return false;
    }
  }

  /** Waits for the last append of an attempt, so that readers have it before the step ends. */
  async waitFor(flushed: Promise<void>): Promise<void> {
    this.flushing.add(flushed);
    void flushed.then(() => this.flushing.delete(flushed));
    if (!this.isSlow && !(await endsInTime(flushed))) this.isSlow = true;
  }

  /** Waits briefly for open appends, because a function is frozen afterwards. Then closes the store. */
  async close(): Promise<void> {
    await endsInTime(Promise.all(this.flushing));
    await endsInTime(this.store.close());
  }
}

function endsInTime(work: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, FLUSH_TIME, false);
    void work.then(() => (clearTimeout(timer), resolve(true)));
  });
}
