/**
 * The database that a move fills. The state of the move is one row of `actions`, with the source as its content.
 *
 * 1. Each write changes that row in the same transaction, so its `revision` is the checksum of the rows that the move
 *    wrote. Another checksum shows that another program has added, changed or removed data.
 * 2. The row gets another path when the copy is verified. No write of a move can commit after that.
 */
import { CadreError } from '../../../core/errors/failures';
import type { PostgresAddress } from '../../../storage/postgres/address';
import { Database, type Query } from '../../../storage/postgres/database';
import { Objects } from '../../../storage/postgres/objects';
import { UNFINISHED_MOVE } from '../../../storage/postgres/schema';
import type { Entry, Table } from './entry';
import { IGNORED_ACTION, IGNORED_FOLDERS } from './source';

const OUTAGE = 'ArtifactsUnavailable';
const VERIFIED_MOVE = 'move/verified';
const PAGE_LENGTH = 5000;
/** `cadre doctor` may have noted keys in a new database. Those of the source replace them. */
const KEYS_FOLDER = 'doctor-keys';

const hash = (columns: string): string => `hashtext(concat_ws(' ', ${columns}))`;
/** SQL expressions for a row of each table. */
const SQL = {
  actions: {
    checksum: hash('path, revision'),
    writtenAt: 'NULL',
    isData: `starts_with(path, 'effects/') AND path <> '${IGNORED_ACTION}'`,
  },
  objects: {
    checksum: hash('path, bytes, extract(epoch FROM written_at)'),
    writtenAt: 'round(extract(epoch FROM written_at) * 1000)::float8',
    isData: `path !~ '^(${IGNORED_FOLDERS.join('|')})/'`,
  },
} as const;

/** A row to write. Without content, the row is removed. */
export type Change = Pick<Entry, 'path' | 'writtenAt'> & { readonly content?: Uint8Array | undefined };

export class Target {
  readonly location: string;
  private readonly database: Database;
  private readonly objects: Objects;
  private readonly schema: string;

  constructor(
    address: PostgresAddress,
    readonly tables: readonly Table[],
  ) {
    this.database = new Database(address, { isMoving: true });
    this.objects = new Objects(this.database);
    this.location = this.database.location;
    this.schema = this.database.schema;
  }

  /** Returns true if a move from `source` has begun. Throws MoveRefused if it can neither begin nor continue. */
  check(source: string): Promise<boolean> {
    return this.database.transaction(OUTAGE, 'read', async (query) => {
      const [move] = await query<{ path: string; revision: string; content: string }>(
        `SELECT path, revision::text, content FROM ${this.schema}.actions WHERE path IN ($1, $2) ORDER BY path DESC`,
        [UNFINISHED_MOVE, VERIFIED_MOVE],
      );
      if (move?.path === VERIFIED_MOVE) throw this.refuseSecondCopy();
      if (move !== undefined && move.content !== source)
        throw this.refuse(
          `has an unfinished move from ${move.content}, but CADRE_ARTIFACTS is ${source}. Finish that move, or choose another \`cadre_schema\``,
        );
      let sum = 0n;
      for (const table of this.tables) {
        for await (const { path, checksum } of this.scan(table, query)) {
          if (move === undefined && !path.startsWith(`${KEYS_FOLDER}/`))
            throw this.refuse(
              `already has data, such as ${path}. Choose an unused schema with \`?cadre_schema=NAME\` in the address`,
            );
          sum += BigInt(checksum);
        }
      }
      if (move !== undefined && BigInt(move.revision) !== sum)
        throw this.refuse(
          'was changed by another program during the move. Continuing could restore erased data. Start again with another `cadre_schema`, and repeat any deletions there',
        );
      return move !== undefined;
    });
  }

  /** From now on, workers and clients that connect refuse the database. */
  begin(source: string): Promise<void> {
    return this.database.transaction(OUTAGE, 'write', async (query) => {
      const added = await query(
        `INSERT INTO ${this.schema}.actions SELECT $1, 0, $3
         WHERE NOT EXISTS (SELECT FROM ${this.schema}.actions WHERE path = $2) ON CONFLICT DO NOTHING RETURNING 1`,
        [UNFINISHED_MOVE, VERIFIED_MOVE, source],
      );
      if (added.length > 0)
        await query(`DELETE FROM ${this.schema}.objects WHERE path LIKE '${KEYS_FOLDER}/%'`);
    });
  }

  finish(): Promise<void> {
    return this.database.transaction(OUTAGE, 'write', async (query) => {
      await query(`UPDATE ${this.schema}.actions SET path = $2 WHERE path = $1`, [
        UNFINISHED_MOVE,
        VERIFIED_MOVE,
      ]);
    });
  }

  /** Returns the `writtenAt` of each row by its path. */
  async list(table: Table): Promise<Map<string, number | undefined>> {
    const rows = new Map<string, number | undefined>();
    for await (const { path, writtenAt } of this.scan(table, (sql, values) =>
      this.database.query(OUTAGE, sql, values),
    ))
      rows.set(path, writtenAt ?? undefined);
    return rows;
  }

  async read(table: Table, path: string): Promise<Uint8Array | undefined> {
    if (table === 'objects') return this.objects.read(path);
    const sql = `SELECT content FROM ${this.schema}.actions WHERE path = $1`;
    const [row] = await this.database.query<{ content: string }>(OUTAGE, sql, [path]);
    return row && Buffer.from(row.content);
  }

  /** Applies all changes in one transaction. */
  write(table: Table, changes: readonly Change[]): Promise<void> {
    const { checksum } = SQL[table];
    const rows = `FROM ${this.schema}.${table} WHERE path = ANY ($1)`;
    return this.database.transaction(OUTAGE, 'write', async (query) => {
      const removed = await query<{ checksum: number }>(`DELETE ${rows} RETURNING ${checksum} AS checksum`, [
        changes.map(({ path }) => path),
      ]);
      const added: string[] = [];
      for (const change of changes) if (await this.insert(table, change, query)) added.push(change.path);
      const noted = await query(
        `UPDATE ${this.schema}.actions SET revision = revision - $2 + (SELECT coalesce(sum(${checksum}), 0) ${rows}) WHERE path = $3 RETURNING 1`,
        [added, removed.reduce((sum, row) => sum + row.checksum, 0), UNFINISHED_MOVE],
      );
      if (noted.length === 0) throw this.refuseSecondCopy();
    });
  }

  private async insert(table: Table, { path, content, writtenAt }: Change, query: Query): Promise<boolean> {
    if (content === undefined) return false;
    if (table === 'objects') return this.objects.add(path, content, writtenAt, query);
    const sql = `INSERT INTO ${this.schema}.actions VALUES ($1, 1, $2) ON CONFLICT DO NOTHING RETURNING 1`;
    return (await query(sql, [path, Buffer.from(content).toString('utf8')])).length > 0;
  }

  private async *scan(table: Table, query: Query): AsyncGenerator<ScannedRow> {
    const { checksum, writtenAt, isData } = SQL[table];
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: ScannedRow[] = await query(
        `SELECT path, ${checksum} AS checksum, ${writtenAt} AS "writtenAt" FROM ${this.schema}.${table}
         WHERE path > $1 AND ${isData} ORDER BY path LIMIT ${PAGE_LENGTH}`,
        [after],
      );
      yield* page;
      after = page[PAGE_LENGTH - 1]?.path;
    }
  }

  private refuseSecondCopy(): CadreError {
    return this.refuse(
      'already has a verified copy. Another copy could restore erased data. Set CADRE_ARTIFACTS to its address',
    );
  }

  private refuse(reason: string): CadreError {
    return new CadreError('MoveRefused', `${this.location} ${reason}`);
  }
}

interface ScannedRow {
  readonly path: string;
  readonly checksum: number;
  readonly writtenAt: number | null;
}
