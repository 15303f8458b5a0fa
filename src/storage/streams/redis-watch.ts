import type { RedisConnection } from './redis-connection';

/** Longest wait in ms for a notification, because a lost connection also loses the subscription. */
export const WAIT_MAXIMUM = 1000;

/** A subscription to the appends of one stream. It serves one read at a time. */
export class RedisWatch {
  /** True if a notification has followed the start of the last read. */
  hasChanged = false;
  /** True if a wait has ended without a notification. */
  isSilent = false;
  /** The end of the stream at the last read. */
  end: string | undefined;
  private wake = (): void => undefined;
  private unsubscribe: (() => Promise<void>) | undefined;

  async open(connection: RedisConnection, key: string): Promise<void> {
    const listener = (): void => {
      this.hasChanged = true;
      this.wake();
    };
    if (this.unsubscribe !== undefined) return;
    await connection.use((redis) => {
      this.unsubscribe = async () => redis.unsubscribe(key, listener);
      return redis.subscribe(key, listener);
    });
  }

  async waitForChange(signal: AbortSignal): Promise<void> {
    if (this.hasChanged || signal.aborted) return;
    const changed = new Promise<void>((resolve) => (this.wake = resolve));
    const { wake } = this;
    const timer = setTimeout(wake, WAIT_MAXIMUM);
    signal.addEventListener('abort', wake);
    await changed;
    clearTimeout(timer);
    signal.removeEventListener('abort', wake);
    this.isSilent = !this.hasChanged;
  }

  close(): void {
    void this.unsubscribe?.().catch(() => undefined);
  }
}
