import { isUnreadable } from '../../core/errors/key-failure';
import { orAborted } from '../../core/time/or-aborted';
import type { StreamStore } from '../../storage/streams/stream-store';
import { pause } from '../../util/waiting';

/** Time in ms after which a store that does not answer counts as down. */
const READ_TIME = 5000;
const RETRY_INTERVAL = 500;

/** The lines of one stream. An outage of the store only delays them. Methods reject only for lines that cannot be decrypted. */
export class LineSource {
  /** Lines that have been read and not yet taken. */
  private lines: string[] = [];
  private taken = 0;
  private position: string | undefined;
  private isDown = false;

  constructor(
    private readonly store: StreamStore,
    private readonly name: string,
    private readonly signal: AbortSignal,
  ) {}

  get next(): string | undefined {
    return this.lines[this.taken];
  }

  peek(count: number): readonly string[] {
    return this.lines.slice(this.taken, this.taken + count);
  }

  take(): void {
    this.taken += 1;
    if (this.taken < this.lines.length) return;
    this.lines = [];
    this.taken = 0;
  }

  /** Reads all lines that the store has now. Does nothing while the store is down. */
  async catchUp(): Promise<void> {
    try {
      while (!this.isDown) {
        const limit = AbortSignal.any([this.signal, AbortSignal.timeout(READ_TIME)]);
        if ((await orAborted(this.read(), limit)).isLast) return;
      }
    } catch (error) {
      if (isUnreadable(error)) throw error;
      this.isDown = true;
    }
  }

  /** Reads new lines until the signal aborts, and calls `onLines` when there are some. */
  async follow(onLines: () => void): Promise<void> {
    const { signal } = this;
    while (!signal.aborted) {
      try {
        if ((await this.read(this.isDown ? undefined : signal)).hasLines) onLines();
        this.isDown = false;
      } catch (error) {
        if (isUnreadable(error)) throw error;
        await pause(RETRY_INTERVAL, signal);
      }
    }
  }

  private async read(waitUntil?: AbortSignal): Promise<{ hasLines: boolean; isLast: boolean }> {
    const after = this.position;
    const page = await this.store.read(this.name, { after, ...(waitUntil && { waitUntil }) });
    const { lines, position, isLast = lines.length === 0 } = page;
    // A concurrent read has already added these lines.
    if (after !== this.position) return { hasLines: true, isLast: false };
    this.position = position;
    for (const line of lines) this.lines.push(line);
    return { hasLines: lines.length > 0, isLast };
  }
}
