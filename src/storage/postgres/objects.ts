/**
 * Reads and writes bytes by their path. Small objects share their statements with those of concurrent calls. A large
 * object is split into chunks, which one transaction writes.
 */
import { CadreError } from '../../core/errors/failures';
import type { ListedRecord } from '../artifact-store';
import { DURABLY, type Database, type Query } from './database';
import { SharedStatement } from './shared-statement';

const OUTAGE = 'ArtifactsUnavailable';
const CHUNK_BYTES = 4 * 1024 * 1024;
const PAGE_LENGTH = 1000;
/** Larger objects get their own statement, so that they do not delay others. */
const SHARED_BYTES = 128 * 1024;
const SHARED_READS = 1000;
const SHARED_WRITES = 100;

interface NewObject {
  readonly path: string;
  readonly content: Buffer;
}

export class Objects {
  private readonly objects: string;
  private readonly chunks: string;
  private readonly query: Query = (sql, values) => this.database.query(OUTAGE, sql, values);
  private readonly reads: SharedStatement<string, Map<string, Buffer | null>>;
  private readonly writes: SharedStatement<NewObject, Set<NewObject | undefined>>;

  constructor(private readonly database: Database) {
    this.objects = `${database.schema}.objects`;
    this.chunks = `${database.schema}.chunks`;
    this.reads = new SharedStatement(database, SHARED_READS, (query, all) => this.readAll(query, all));
    this.writes = new SharedStatement(database, SHARED_WRITES, (query, all) => this.addAll(query, all));
  }

  /** Returns false if the path exists. `writtenAt`: in ms since 1970. Default: the server's clock. */
  add(path: string, content: Uint8Array, writtenAt?: number, transaction?: Query): Promise<boolean> {
    const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
    const chunkAt = (start: number): Buffer => bytes.subarray(start, start + CHUNK_BYTES);
    const write = async (query: Query): Promise<boolean> => {
      const added = await query(
        `INSERT INTO ${this.objects} (path, bytes, content, written_at)
         SELECT $1, $2, $3, coalesce(to_timestamp($4::float8 / 1000), now()) WHERE ${DURABLY} ON CONFLICT DO NOTHING RETURNING 1`,
        [path, bytes.length, chunkAt(0), writtenAt],
      );
      if (added.length === 0) return false;
      for (let start = CHUNK_BYTES; start < bytes.length; start += CHUNK_BYTES)
        await query(`INSERT INTO ${this.chunks} VALUES ($1, $2, $3)`, [path, start, chunkAt(start)]);
      return true;
    };
    if (transaction !== undefined) return write(transaction);
    if (writtenAt === undefined && bytes.length <= SHARED_BYTES) {
      const own = { path, content: bytes };
      return this.writes.join(own).then((added) => added.has(own));
    }
    return bytes.length <= CHUNK_BYTES
      ? write(this.query)
      : this.database.transaction(OUTAGE, 'write', write);
  }

  /** Returns the objects that were added. The first one with a path wins. */
  private async addAll(query: Query, all: readonly NewObject[]): Promise<Set<NewObject | undefined>> {
    const byPath = new Map(all.toReversed().map((one) => [one.path, one]));
    // Statements that lock their paths in the same order cannot deadlock.
    const sorted = [...byPath.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
    const rows = sorted.map((_, index) => `($${2 * index + 1}, $${2 * index + 2}::bytea)`);
    const added = await query<{ path: string }>(
      `INSERT INTO ${this.objects} (path, bytes, content) SELECT path, length(content), content
       FROM (VALUES ${rows.join()}) AS given (path, content) WHERE ${DURABLY} ON CONFLICT DO NOTHING RETURNING path`,
      sorted.flatMap(({ path, content }) => [path, content]),
    );
    return new Set(added.map(({ path }) => byPath.get(path)));
  }

  /** Returns the content of the objects that exist, and null for those that need their own statement. */
  private async readAll(query: Query, paths: readonly string[]): Promise<Map<string, Buffer | null>> {
    const rows = await query<{ path: string; content: Buffer | null }>(
      `SELECT path, CASE WHEN bytes <= $2 THEN content END AS content FROM ${this.objects} WHERE path = ANY ($1)`,
      [paths, paths.length === 1 ? CHUNK_BYTES : SHARED_BYTES],
    );
    return new Map(rows.map(({ path, content }) => [path, content]));
  }

  /** Returns the first `length` bytes, or undefined if there is no such object. */
  async read(path: string, length = Infinity): Promise<Buffer | undefined> {
    if (length === Infinity) {
      const shared = (await this.reads.join(path)).get(path);
      // Each caller gets its own copy, because it may change it.
      if (shared !== null) return shared && Buffer.from(shared);
    }
    const readStart = async (query: Query): Promise<{ wanted: number; content: Buffer } | undefined> => {
      const [row] = await query<{ bytes: string; content: Buffer }>(
        `SELECT bytes, substring(content FOR $2::int) AS content FROM ${this.objects} WHERE path = $1`,
        [path, Math.min(length, CHUNK_BYTES)],
      );
      return row && { wanted: Math.min(Number(row.bytes), length), content: row.content };
    };
    const found = await readStart(this.query);
    if (found === undefined || found.wanted <= CHUNK_BYTES) return found?.content;
    // The path may get other content meanwhile, so all chunks come from one snapshot.
    return this.database.transaction(OUTAGE, 'read', async (query) => {
      const first = await readStart(query);
      if (first === undefined) return undefined;
      const whole = Buffer.alloc(first.wanted);
      for (let start = first.content.copy(whole); start < whole.length;) {
        const sql = `SELECT content FROM ${this.chunks} WHERE path = $1 AND start = $2`;
        const [chunk] = await query<{ content: Buffer }>(sql, [path, start]);
        if (!chunk?.content.length)
          throw new CadreError(
            'ArtifactMissing',
            `A chunk of ${path} is missing in ${this.database.location}`,
          );
        start += chunk.content.copy(whole, start);
      }
      return whole;
    });
  }

  /** Yields the objects below `folder`, with their paths as names. */
  async *list(folder: string): AsyncGenerator<ListedRecord> {
    for (let after: string | undefined = `${folder}/`; after !== undefined;) {
      const page: ListedRecord[] = await this.query(
        `SELECT path AS name, (extract(epoch FROM written_at) * 1000)::float8 AS "writtenAt" ${this.pageOf}`,
        [after, endOf(folder)],
      );
      yield* page;
      after = page[PAGE_LENGTH - 1]?.name;
    }
  }

  async remove(path: string): Promise<void> {
    await this.query(`DELETE FROM ${this.objects} WHERE path = $1 AND ${DURABLY}`, [path]);
  }

  /** Removes one page per transaction, so that none holds its locks for long. Returns the number of objects. */
  async removeBelow(folder: string): Promise<number> {
    let removed = 0;
    for (let after: string | undefined = `${folder}/`; after !== undefined;) {
      const [page]: { count: number; last: string | null }[] = await this.query(
        `WITH page AS (SELECT path ${this.pageOf}),
         gone AS (DELETE FROM ${this.objects} WHERE path = ANY (ARRAY(SELECT path FROM page)) AND ${DURABLY} RETURNING 1)
         SELECT (SELECT count(*)::int FROM gone), (SELECT max(path) FROM page HAVING count(*) = ${PAGE_LENGTH}) AS last`,
        [after, endOf(folder)],
      );
      removed += page?.count ?? 0;
      after = page?.last ?? undefined;
    }
    return removed;
  }

  private get pageOf(): string {
    return `FROM ${this.objects} WHERE path > $1 AND path < $2 ORDER BY path LIMIT ${PAGE_LENGTH}`;
  }
}

/** Returns the first path after those below `folder`. The character `0` follows `/`. */
function endOf(folder: string): string {
  return `${folder}0`;
}
