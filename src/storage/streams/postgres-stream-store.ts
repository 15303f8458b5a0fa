import { setMaxListeners } from 'node:events';
import { DURABLY, type Database } from '../postgres/database';
import { PostgresAppender } from './postgres-appender';
import { readPage } from './postgres-pages';
import { openPoller } from './postgres-poller';
import type { StreamPage, StreamReadOptions, StreamStore } from './stream-store';

/** Time in ms between two searches of a writer for expired streams. */
const SWEEP_INTERVAL = 10 * 60 * 1000;
const STREAMS_PER_DELETE = 20;

/** Keeps each stream in PostgreSQL, as pieces of one or more lines. */
export class PostgresStreamStore implements StreamStore {
  /** The appender limits the rate of writes. */
  readonly interval = 0;
  readonly pieceInterval = 100;
  private readonly streams: string;
  private readonly appender: PostgresAppender;
  private readonly closed = new AbortController();
  private sweepAfter = 0;
  private sweeping: Promise<void> | undefined;

  constructor(private readonly database: Database) {
    this.streams = `${database.schema}.streams`;
    this.appender = new PostgresAppender(database);
    setMaxListeners(Infinity, this.closed.signal);
  }

  async append(stream: string, lines: readonly string[]): Promise<void> {
    if (lines.length === 0) return;
    await this.appender.append(stream, lines.join('\n'));
    if (Date.now() < this.sweepAfter) return;
    this.sweepAfter = Date.now() + SWEEP_INTERVAL;
    // The next sweep finds the streams that a failed one has left.
    this.sweeping = this.removeExpired().catch(() => undefined);
  }

  read(stream: string, { after, waitUntil }: StreamReadOptions): Promise<StreamPage> {
    return waitUntil === undefined || waitUntil.aborted
      ? readPage(this.database, { stream, after })
      : openPoller(this.database).wait({ stream, after }, [waitUntil, this.closed.signal]);
  }

  async remove(stream: string): Promise<void> {
    await this.query(`DELETE FROM ${this.streams} WHERE name = $1 AND ${DURABLY}`, [stream]);
  }

  async close(): Promise<void> {
    this.closed.abort();
    openPoller(this.database).stopIfIdle();
    await this.sweeping;
  }

  private async removeExpired(): Promise<void> {
    for (;;) {
      const removed = await this.query(
        `DELETE FROM ${this.streams} WHERE name = ANY (ARRAY(
           SELECT name FROM ${this.streams} WHERE expires_at < now() ORDER BY expires_at LIMIT ${STREAMS_PER_DELETE} FOR UPDATE SKIP LOCKED))
         RETURNING 1`,
      );
      if (removed.length < STREAMS_PER_DELETE || this.closed.signal.aborted) return;
    }
  }

  private query(sql: string, values?: unknown[]): Promise<object[]> {
    return this.database.query('ArtifactsUnavailable', sql, values);
  }
}
