/**
 * Serves all waiting readers of a process from one database.
 *
 * 1. One query reads for many readers, and only one such query runs at a time. Large pages take turns on a second connection.
 * 2. Every reader is polled. A notification only makes its next poll earlier.
 * 3. A reader that continues at the end of a stream is not polled at once, unless a notification has come since that read began.
 * 4. The timers stop when no reader waits. The listener stops later, like an idle connection of the pool.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Database } from '../postgres/database';
import { PostgresListener, channelOf } from './postgres-listener';
import { type StreamPlace, readPage, readSmallPages } from './postgres-pages';
import type { StreamPage } from './stream-store';

/** Times in ms. Without notifications, a stream is polled fast until it has been silent for `SILENCE`. */
const FAST_POLL = 25;
const SLOW_POLL = 250;
const SILENCE = 2000;
/** A slow poll leaves out younger waits, because their writers are probably still collecting pieces. */
const WRITE_PAUSE = 150;
const LISTENER_IDLE = 5000;

/** The readers at one place of a stream. */
interface Wait extends StreamPlace {
  readonly key: string;
  readonly channel: string;
  readonly since: number;
  readonly readers: Set<(page: Promise<StreamPage>) => void>;
}

/** A registered symbol, because several copies of this module may share a database. */
const POLLER = Symbol.for('cadre.postgres.poller');

export function openPoller(database: Database & { [POLLER]?: PostgresPoller }): PostgresPoller {
  return (database[POLLER] ??= new PostgresPoller(database));
}

export class PostgresPoller {
  private readonly waits = new Map<string, Wait>();
  private readonly due = new Set<Wait>();
  private readonly listener: PostgresListener;
  /** The number of notifications so far, by channel. */
  private readonly changes = new Map<string, number>();
  /** The places at which recent reads have found the end, with the `changes` of their channel before the read. */
  private readonly ends = new Map<string, number>();
  private slowTimer: NodeJS.Timeout | undefined;
  private fastTimer: NodeJS.Timeout | undefined;
  private idleTimer: NodeJS.Timeout | undefined;
  private isPolling = false;
  private lastLargeRead: Promise<unknown> = Promise.resolve();

  constructor(private readonly database: Database) {
    this.listener = new PostgresListener(database, (channel) => {
      this.changes.set(channel, this.countChanges(channel) + 1);
      this.poll((wait) => wait.channel === channel);
    });
  }

  /** Returns the next lines, or none when one of `signals` aborts. */
  async wait(place: StreamPlace, signals: readonly AbortSignal[]): Promise<StreamPage> {
    const key = formatKey(place.stream, place.after);
    const channel = channelOf(this.database, place.stream);
    const wait: Wait = this.waits.get(key) ?? {
      ...place,
      key,
      channel,
      since: performance.now(),
      readers: new Set(),
    };
    let leave = (): void => undefined;
    const page = new Promise<StreamPage>((resolve, reject) => {
      const reader = (next: Promise<StreamPage>): void => void next.then(resolve, reject);
      wait.readers.add(reader);
      leave = () => {
        wait.readers.delete(reader);
        if (wait.readers.size === 0) this.forget(wait);
        resolve({ lines: [], position: place.after });
      };
    });
    for (const signal of signals) signal.addEventListener('abort', leave);
    this.waits.set(key, wait);
    if (this.ends.get(key) !== this.countChanges(channel)) this.due.add(wait);
    clearTimeout(this.idleTimer);
    this.slowTimer ??= setInterval(() => this.pollSlowly(), SLOW_POLL);
    void this.readDue();
    try {
      if (!this.listener.listen(channel)) this.startFastPolls();
      return await page;
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', leave);
    }
  }

  stopIfIdle(): void {
    if (this.waits.size > 0 || this.slowTimer === undefined) return;
    clearInterval(this.slowTimer);
    this.slowTimer = undefined;
    this.stopFastPolls();
    this.ends.clear();
    this.idleTimer = setTimeout(() => this.listener.close(), LISTENER_IDLE).unref();
  }

  private pollSlowly(): void {
    this.ends.clear();
    this.stopIfIdle();
    const now = performance.now();
    if (this.listUnheard().length > 0) this.startFastPolls();
    this.poll(({ since }) => since < now - WRITE_PAUSE);
  }

  private startFastPolls(): void {
    this.fastTimer ??= setInterval(() => {
      const unheard = this.listUnheard();
      if (unheard.length === 0) this.stopFastPolls();
      for (const wait of unheard) this.due.add(wait);
      void this.readDue();
    }, FAST_POLL);
  }

  private stopFastPolls(): void {
    clearInterval(this.fastTimer);
    this.fastTimer = undefined;
  }

  /** Returns the recent waits that get no notifications. Starts to listen if necessary. */
  private listUnheard(): Wait[] {
    const recently = performance.now() - SILENCE;
    return [...this.waits.values()].filter(
      ({ channel, since }) => !this.listener.listen(channel) && since > recently,
    );
  }

  private countChanges(channel: string): number {
    return this.changes.get(channel) ?? 0;
  }

  private poll(isDue: (wait: Wait) => boolean): void {
    for (const wait of this.waits.values()) if (isDue(wait)) this.due.add(wait);
    void this.readDue();
  }

  private async readDue(): Promise<void> {
    if (this.isPolling) return;
    this.isPolling = true;
    while (this.due.size > 0) {
      // The notifications of one commit arrive one by one, and share one query.
      await nextTurn();
      const waits = [...this.due];
      this.due.clear();
      if (waits.length === 0) continue;
      const changes = waits.map(({ channel }) => this.countChanges(channel));
      try {
        const pages = await readSmallPages(this.database, waits);
        for (const [index, wait] of waits.entries()) {
          const page = pages.get(index);
          if (page === undefined) continue;
          if (page !== 'large' && page.isLast)
            this.ends.set(formatKey(wait.stream, page.position), changes[index] ?? 0);
          this.answer(wait, page === 'large' ? this.readLarge(wait) : Promise.resolve(page));
        }
      } catch (error) {
        for (const wait of waits) if (wait.readers.size > 0) this.answer(wait, Promise.reject(error));
      }
    }
    this.isPolling = false;
  }

  private readLarge(place: StreamPlace): Promise<StreamPage> {
    const page = this.lastLargeRead.then(() => readPage(this.database, place));
    this.lastLargeRead = page.then(
      () => undefined,
      () => undefined,
    );
    return page;
  }

  private answer(wait: Wait, page: Promise<StreamPage>): void {
    this.forget(wait);
    for (const reader of wait.readers) reader(page);
  }

  private forget(wait: Wait): void {
    if (this.waits.get(wait.key) === wait) this.waits.delete(wait.key);
    this.due.delete(wait);
  }
}

function formatKey(stream: string, after: string | undefined): string {
  return `${stream}/${after}`;
}
