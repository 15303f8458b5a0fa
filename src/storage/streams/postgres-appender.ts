/**
 * Writes the pieces of streams. Concurrent appends share a statement, so they leave the pool to the other stores.
 *
 * 1. A write locks the rows of its streams until it commits. So pieces become visible in the order of their positions.
 * 2. A write is one statement, which does not wait for the disk. It takes its locks in the order of the names.
 * 3. A position is at least the server's time in microseconds. So a reader's position stays valid after a removal, and
 *    after a crash that has lost the last pieces.
 */
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import type { Database } from '../postgres/database';
import { channelOf } from './postgres-listener';
import { STREAM_LIFETIME } from './stream-store';

/** Minimum time in ms between the starts of two shared writes. */
const WRITE_INTERVAL = 8;
/** A longer text is written alone, so that it does not delay other streams. */
const SHARED_LENGTH = 64 * 1024;
/** Rounded up to an hour, so that most appends leave the indexes of `streams` unchanged. */
const EXPIRY = `date_trunc('hour', now()) + interval '1 hour ${STREAM_LIFETIME} milliseconds'`;
/** The fields of a stream's row after its name. */
const HEAD = `extract(epoch FROM now()) * 1000000, ${EXPIRY}`;
const ADVANCE = `ON CONFLICT (name) DO UPDATE SET position = greatest(stream.position + 1, excluded.position), expires_at = excluded.expires_at
  RETURNING name, position`;
const WITHOUT_SYNC = "set_config('synchronous_commit', 'off', true)";

export class PostgresAppender {
  private next: { readonly texts: Map<string, string>; readonly written: Promise<void> } | undefined;
  private ready: Promise<unknown> = Promise.resolve();
  private writeAfter = 0;

  constructor(private readonly database: Database) {}

  append(stream: string, text: string): Promise<void> {
    if (text.length > SHARED_LENGTH) return this.writeOne(stream, text);
    if (this.next === undefined) {
      const texts = new Map<string, string>();
      this.next = { texts, written: this.ready.then(() => this.writeShared(texts)) };
      this.ready = this.next.written.catch(() => undefined);
    }
    const earlier = this.next.texts.get(stream);
    this.next.texts.set(stream, earlier === undefined ? text : `${earlier}\n${text}`);
    return this.next.written;
  }

  private async writeShared(texts: ReadonlyMap<string, string>): Promise<void> {
    const wait = this.writeAfter - performance.now();
    // The appends of one round arrive one by one.
    await (wait > 0 ? delay(wait) : nextTurn());
    this.next = undefined;
    this.writeAfter = performance.now() + WRITE_INTERVAL;
    const [first] = texts;
    return first !== undefined && texts.size === 1 ? this.writeOne(...first) : this.writeMany(texts);
  }

  /** This statement takes a third less CPU time than that for many streams. */
  private async writeOne(stream: string, text: string): Promise<void> {
    const { database } = this;
    await database.query(
      'ArtifactsUnavailable',
      `WITH head AS (INSERT INTO ${database.schema}.streams AS stream VALUES ($1, ${HEAD}) ${ADVANCE})
       INSERT INTO ${database.schema}.stream_pieces SELECT name, position, $2 FROM head RETURNING pg_notify($3, ''), ${WITHOUT_SYNC}`,
      [stream, Buffer.from(text), channelOf(database, stream)],
    );
  }

  private async writeMany(texts: ReadonlyMap<string, string>): Promise<void> {
    const { database } = this;
    const names = [...texts.keys()];
    const contents = [...texts.values()].map((text) => Buffer.from(text));
    // The contents travel as one value, because the driver would send an array as hexadecimal text.
    await database.query(
      'ArtifactsUnavailable',
      `WITH piece AS (
         SELECT *, (sum(bytes) OVER (ORDER BY number))::int - bytes + 1 AS start
         FROM unnest($1::text[], $2::text[], $3::int[]) WITH ORDINALITY piece (name, channel, bytes, number)),
       head AS (INSERT INTO ${database.schema}.streams AS stream SELECT name, ${HEAD} FROM piece ORDER BY name ${ADVANCE}),
       added AS (
         INSERT INTO ${database.schema}.stream_pieces SELECT name, position, substr($4::bytea, start, bytes) FROM head JOIN piece USING (name))
       SELECT count(pg_notify(channel, '')), ${WITHOUT_SYNC} FROM piece`,
      [
        names,
        names.map((name) => channelOf(database, name)),
        contents.map(({ length }) => length),
        Buffer.concat(contents),
      ],
    );
  }
}
