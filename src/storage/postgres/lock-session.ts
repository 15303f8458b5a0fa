/**
 * One connection to PostgreSQL that holds an advisory lock, and owns one row with the notes of its worker. The server
 * frees the lock when the connection closes. The kernel closes that of a killed process, and keeps that of a stalled one.
 *
 * 1. Each session has a new key, which is part of its row's path. So a lock that is free once stays free.
 * 2. The row is inserted empty, after the lock is taken. Later writes only update it, so a delayed one restores nothing.
 * 3. The path also has the start time of the server. A failover can lose the removal of a note, and a restart frees all locks.
 * 4. The rows are in `objects`, so the role needs no further table or right.
 */
import { randomBytes } from 'node:crypto';
import type { Client } from 'pg';
import { DURABLY, type Database, type Query } from './database';
import { isPooled } from './is-pooled';
import { NOTES_FOLDER } from './schema';
import { digest } from '../../util/digest';

/** True if no session holds the lock in a row's path. Watchers share the lock, so they do not hide a death from each other. */
const IS_FREE = "pg_try_advisory_xact_lock_shared(('x' || right(path, 16))::bit(64)::bigint)";
/**
 * A stalled worker must keep its session. That of a lost machine ends after 90 s, so that its notes do not keep the
 * database awake. Older servers lack `idle_session_timeout`.
 */
const CONFIGURE = `SELECT set_config(name, value, false) FROM (VALUES
  ('idle_session_timeout', '0'), ('tcp_keepalives_idle', '60'), ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3')
  ) AS wanted (name, value) WHERE current_setting(name, true) IS NOT NULL`;

/** The row of another session of the team. */
export interface OtherRow {
  readonly path: string;
  readonly hasNotes: boolean;
  readonly isFree: boolean;
  /** False if the row is older than a restart or a failover. */
  readonly isOfThisServer: boolean;
}

export class LockSession {
  /** Aborts when the connection has broken or was closed. */
  readonly ended: AbortSignal;
  private readonly ending = new AbortController();
  private readonly client: Client;
  private readonly folder: string;
  private readonly key = randomBytes(8).toString('hex');
  private server = '';
  private lastQuery: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly database: Database,
    team: string,
  ) {
    this.ended = this.ending.signal;
    this.folder = `${NOTES_FOLDER}/${digest(team, 16)}`;
    this.client = database.makeClient().on('error', () => this.close());
  }

  get path(): string {
    return `${this.folder}/${this.server}-${this.key}`;
  }

  /** Takes the lock and inserts the row, which a replica refuses. Returns false behind a pooler. */
  async open(): Promise<boolean> {
    const { client, objects } = this;
    await client.connect();
    // The driver's types lack this method.
    (client as Client & { unref?: () => void }).unref?.();
    if (await isPooled(client)) return false;
    await this.query(CONFIGURE);
    const [locked] = await this.query<{ server: string }>(
      `SELECT pg_advisory_lock(('x' || $1)::bit(64)::bigint),
       (extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint AS server`,
      [this.key],
    );
    this.server = locked?.server ?? '';
    // A team that never runs again leaves its last rows. `CASE` keeps the check of the lock away from other paths.
    await this.query(
      `WITH expired AS (DELETE FROM ${objects} WHERE path > '${NOTES_FOLDER}/' AND path < '${NOTES_FOLDER}0'
         AND CASE WHEN path ~ '^${NOTES_FOLDER}/.*-[0-9a-f]{16}$' AND written_at < now() - interval '1 day' THEN ${IS_FREE} END)
       INSERT INTO ${objects} (path, bytes, content) VALUES ($1, 0, '')`,
      [this.path],
    );
    return true;
  }

  /** Replaces the content of the session's row. Returns false if the row is gone. */
  async write(content: Uint8Array): Promise<boolean> {
    const updated = await this.query(
      `UPDATE ${this.objects} SET content = $2, bytes = length($2::bytea), written_at = now()
       WHERE path = $1 AND ${DURABLY} RETURNING 1`,
      [this.path, Buffer.from(content)],
    );
    return updated.length > 0;
  }

  listOthers(): Promise<OtherRow[]> {
    return this.query(
      `SELECT path, bytes > 0 AS "hasNotes", ${IS_FREE} AS "isFree", starts_with(path, $4) AS "isOfThisServer"
       FROM ${this.objects} WHERE path > $1 AND path < $2 AND path <> $3`,
      [`${this.folder}/`, `${this.folder}0`, this.path, `${this.folder}/${this.server}-`],
    );
  }

  /** See {@link takeRow}. */
  take(path: string): Promise<Buffer | undefined> {
    return takeRow(this.database, this.query, path);
  }

  /** Frees the lock. */
  close(): void {
    this.ending.abort();
    this.client.end().catch(() => undefined);
    // The server may never answer, and an unfinished login would keep the process alive.
    this.client.connection.stream.destroy();
  }

  private get objects(): string {
    return `${this.database.schema}.objects`;
  }

  /** Runs one query at a time, because the driver warns of overlapping ones. */
  private readonly query: Query = async (sql, values) => {
    const result = this.lastQuery.then(() => this.client.query(sql, values));
    this.lastQuery = result.catch(() => undefined);
    return (await result).rows as never;
  };
}

/** Deletes a row and returns its content. Only one caller gets it: the row's worker or one watcher. */
export async function takeRow({ schema }: Database, query: Query, path: string): Promise<Buffer | undefined> {
  const [row] = await query<{ content: Buffer }>(
    `DELETE FROM ${schema}.objects WHERE path = $1 AND ${DURABLY} RETURNING content`,
    [path],
  );
  return row?.content;
}
