/**
 * Keeps each stream in PostgreSQL, with one piece per append.
 *
 * 1. An append locks the row of its stream until it commits. So pieces become visible in the order of their positions.
 * 2. An append is one statement, so a frozen worker holds no lock. It does not wait for the disk.
 * 3. A position is at least the server's time in microseconds. So a reader's position stays valid after a removal, and
 *    after a crash that has lost the last pieces.
 */
import { setMaxListeners } from 'node:events';
import { DURABLY, type Database } from '../postgres/database';
import { channelOf } from './postgres-listener';
import { readPage } from './postgres-pages';
import { openPoller } from './postgres-poller';
import { STREAM_LIFETIME, type StreamPage, type StreamReadOptions, type StreamStore } from './stream-store';

/** Time in ms between two searches of a writer for expired streams. */
const SWEEP_INTERVAL = 10 * 60 * 1000;
const STREAMS_PER_DELETE = 20;
/** Rounded up to an hour, so that most appends leave the indexes of `streams` unchanged. */
const EXPIRY = `date_trunc('hour', now()) + interval '1 hour ${STREAM_LIFETIME} milliseconds'`;

export class PostgresStreamStore implements StreamStore {
  readonly interval = 20;
  private readonly streams: string;
  private readonly closed = new AbortController();
  private sweepAfter = 0;
  private sweeping: Promise<void> | undefined;

  constructor(private readonly database: Database) {
    this.streams = `${database.schema}.streams`;
    setMaxListeners(Infinity, this.closed.signal);
  }

  async append(stream: string, lines: readonly string[]): Promise<void> {
    if (lines.length === 0) return;
    await this.query(
      `WITH head AS (
         INSERT INTO ${this.streams} AS stream VALUES ($1, extract(epoch FROM now()) * 1000000, ${EXPIRY})
         ON CONFLICT (name) DO UPDATE SET position = greatest(stream.position + 1, excluded.position), expires_at = excluded.expires_at
         RETURNING name, position)
       INSERT INTO ${this.database.schema}.stream_pieces SELECT name, position, $2 FROM head
       RETURNING pg_notify($3, ''), set_config('synchronous_commit', 'off', true)`,
      [stream, Buffer.from(lines.join('\n')), channelOf(this.database, stream)],
    );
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
