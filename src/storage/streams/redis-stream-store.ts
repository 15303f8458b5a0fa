import { RedisConnection } from './redis-connection';
import { STREAM_LIFETIME, type StreamPage, type StreamReadOptions, type StreamStore } from './stream-store';

const ENTRIES_PER_READ = 500;
/** Longest wait in ms for a notification, because a lost connection also loses the subscription. */
const WAIT_MAXIMUM = 1000;

/**
 * Keeps each stream in a Redis stream, with one entry per append. A blocking read would need a connection per
 * reader, so writers notify a channel, and all readers of a process share one connection for subscriptions.
 */
export class RedisStreamStore implements StreamStore {
  readonly interval = 20;
  private readonly commands: RedisConnection;
  private readonly subscriptions: RedisConnection;

  constructor(url: string) {
    this.commands = new RedisConnection(url);
    this.subscriptions = new RedisConnection(url);
  }

  async append(stream: string, lines: readonly string[]): Promise<void> {
    const key = keyOf(stream);
    await this.commands.use((redis) =>
      redis
        .multi()
        .xAdd(key, '*', { lines: lines.join('\n') })
        .pExpire(key, STREAM_LIFETIME)
        .publish(key, '')
        .exec(),
    );
  }

  async read(stream: string, { after, waitUntil }: StreamReadOptions): Promise<StreamPage> {
    const key = keyOf(stream);
    if (waitUntil === undefined || waitUntil.aborted) return this.readAfter(key, after);
    let wake = (): void => undefined;
    const changed = new Promise<void>((resolve) => {
      wake = resolve;
    });
    const timer = setTimeout(wake, WAIT_MAXIMUM);
    waitUntil.addEventListener('abort', wake);
    let unsubscribe: (() => Promise<void>) | undefined;
    try {
      // The subscription starts before the read, so that no append is missed.
      await this.subscriptions.use((redis) => {
        unsubscribe = async () => redis.unsubscribe(key, wake);
        return redis.subscribe(key, wake);
      });
      const page = await this.readAfter(key, after);
      if (page.lines.length > 0) return page;
      await changed;
      return waitUntil.aborted ? page : await this.readAfter(key, after);
    } finally {
      clearTimeout(timer);
      waitUntil.removeEventListener('abort', wake);
      void unsubscribe?.().catch(() => undefined);
    }
  }

  async remove(stream: string): Promise<void> {
    await this.commands.use((redis) => redis.del(keyOf(stream)));
  }

  async close(): Promise<void> {
    await Promise.all([this.commands.close(), this.subscriptions.close()]);
  }

  private async readAfter(key: string, after: string | undefined): Promise<StreamPage> {
    const start = after === undefined ? '-' : `(${after}`;
    const found = await this.commands.use((redis) =>
      redis.xRange(key, start, '+', { COUNT: ENTRIES_PER_READ }),
    );
    const entries = found ?? [];
    return {
      lines: entries.flatMap(({ message }) => message['lines']?.split('\n') ?? []),
      position: entries.at(-1)?.id ?? after,
    };
  }
}

function keyOf(stream: string): string {
  return `cadre:stream:${stream}`;
}
