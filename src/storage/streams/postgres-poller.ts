/**
 * Serves all waiting readers of a process from one database.
 *
 * 1. One query reads for many readers, and only one such query runs at a time. Large pages take turns on a second connection.
 * 2. Every reader is polled. A notification only makes its next poll earlier.
 * 3. The timer and the listener stop when no reader waits.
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
  private timer: NodeJS.Timeout | undefined;
  private ticks = 0;
  private isPolling = false;
  private lastLargeRead: Promise<unknown> = Promise.resolve();

  constructor(private readonly database: Database) {
    this.listener = new PostgresListener(database, (channel) =>
      this.poll((wait) => wait.channel === channel),
    );
  }

  /** Returns the next lines, or none when one of `signals` aborts. */
  async wait(place: StreamPlace, signals: readonly AbortSignal[]): Promise<StreamPage> {
    const key = `${place.stream}/${place.after}`;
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
    this.due.add(wait);
    this.timer ??= setInterval(() => this.tick(), FAST_POLL);
    void this.readDue();
    try {
      this.listener.listen(channel);
      return await page;
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', leave);
    }
  }

  stopIfIdle(): void {
    if (this.waits.size > 0) return;
    clearInterval(this.timer);
    this.timer = undefined;
    this.listener.close();
  }

  private tick(): void {
    this.ticks += 1;
    const isSlowPoll = this.ticks % (SLOW_POLL / FAST_POLL) === 0;
    if (isSlowPoll) this.stopIfIdle();
    const recently = performance.now() - SILENCE;
    this.poll(({ channel, since }) => (!this.listener.listen(channel) && since > recently) || isSlowPoll);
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
      try {
        const pages = await readSmallPages(this.database, waits);
        for (const [index, wait] of waits.entries()) {
          const page = pages.get(index);
          if (page) this.answer(wait, page === 'large' ? this.readLarge(wait) : Promise.resolve(page));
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
