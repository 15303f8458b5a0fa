import { withMethods } from '../with-methods';
import { RedisConnection } from './redis-connection';
import { RedisWatch, WAIT_MAXIMUM } from './redis-watch';
import { STREAM_LIFETIME, type StreamPage, type StreamReadOptions, type StreamStore } from './stream-store';

const ENTRIES_PER_READ = 500;

/** The open stores of this process, by their URL. */
const OPEN = new Map<string, { readonly store: RedisStreamStore; readonly users: Set<object> }>();

/** Returns a store that shares its connections with all others for `url`. They close with the last of them. */
export function openRedisStreams(url: string): StreamStore {
  const shared = OPEN.get(url) ?? { store: new RedisStreamStore(url), users: new Set<object>() };
  const user = {
    async close(): Promise<void> {
      if (!shared.users.delete(user) || shared.users.size > 0) return;
      OPEN.delete(url);
      await shared.store.close();
    },
  };
  shared.users.add(user);
  OPEN.set(url, shared);
  return withMethods(shared.store, user);
}

/**
 * Keeps each stream in a Redis stream, with one entry per append. A blocking read would need a connection per
 * reader, so writers notify a channel, and all readers of a process share one connection for subscriptions.
 */
export class RedisStreamStore implements StreamStore {
  readonly interval = 20;
  private readonly commands: RedisConnection;
  private readonly subscriptions: RedisConnection;
  /** The subscriptions of reads that have just returned lines, by key. Their readers probably continue. */
  private readonly spares = new Map<string, { readonly watch: RedisWatch; readonly timer: NodeJS.Timeout }>();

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
    const watch = this.takeSpare(key) ?? new RedisWatch();
    const read = async (): Promise<StreamPage> => {
      watch.hasChanged = false;
      const found = await this.readAfter(key, after);
      watch.end = found.isLast ? found.position : undefined;
      return found;
    };
    let page: StreamPage = { lines: [], position: after };
    try {
      // The subscription starts before the read, so that no append is missed.
      await watch.open(this.subscriptions, key);
      if (after === undefined || watch.end !== after) page = await read();
      if (page.lines.length > 0) return page;
      await watch.waitForChange(waitUntil);
      if (!waitUntil.aborted) page = await read();
      return page;
    } finally {
      if (page.lines.length > 0 && !watch.isSilent && !this.spares.has(key)) this.keepSpare(key, watch);
      else watch.close();
    }
  }

  async remove(stream: string): Promise<void> {
    await this.commands.use((redis) => redis.del(keyOf(stream)));
  }

  async close(): Promise<void> {
    for (const key of this.spares.keys()) this.takeSpare(key);
    await Promise.all([this.commands.close(), this.subscriptions.close()]);
  }

  private keepSpare(key: string, watch: RedisWatch): void {
    const timer = setTimeout(() => this.takeSpare(key)?.close(), WAIT_MAXIMUM).unref();
    this.spares.set(key, { watch, timer });
  }

  private takeSpare(key: string): RedisWatch | undefined {
    const spare = this.spares.get(key);
    this.spares.delete(key);
    clearTimeout(spare?.timer);
    return spare?.watch;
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
      ...(entries.length > 0 && entries.length < ENTRIES_PER_READ && { isLast: true }),
    };
  }
}

function keyOf(stream: string): string {
  return `cadre:stream:${stream}`;
}
