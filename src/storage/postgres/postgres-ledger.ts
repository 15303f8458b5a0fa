import type { ActionRecord } from '../ledger/effect-ledger';
import { HEALTH, type StoreHealth } from '../store-health';
import { type ActionObjects, type ReadEarlier, VersionedLedger } from '../ledger/versioned-ledger';
import { DURABLY, type Database } from './database';

/** The effect ledger in PostgreSQL, with one row per action. */
export class PostgresLedger extends VersionedLedger {
  constructor(
    readonly database: Database,
    earlier?: ReadEarlier,
  ) {
    super(openActions(database), earlier);
  }

  get [HEALTH](): StoreHealth {
    return this.database.health;
  }

  // Released programs take a result of `openLedger` for a file unless it is a bucket, or the reverse.

  get path(): string {
    return this.location;
  }

  /** Idle connections close by themselves. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  async recordOf(action: string): Promise<ActionRecord> {
    return (await this.read(action)).record;
  }

  ignoredConditions(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }
}

export function openActions(database: Database): ActionObjects {
  const table = `${database.schema}.actions`;
  const query = async <Row extends object>(sql: string, ...values: unknown[]): Promise<Row | undefined> =>
    (await database.query<Row>('LedgerUnavailable', sql, values))[0];
  return {
    location: database.location,
    read: (path) => query(`SELECT revision::text, content FROM ${table} WHERE path = $1`, path),
    async replace(path, revision, content) {
      const change =
        revision === undefined
          ? `INSERT INTO ${table} SELECT $1, $2, $3 WHERE ${DURABLY} ON CONFLICT DO NOTHING`
          : `UPDATE ${table} SET revision = revision + 1, content = $3 WHERE path = $1 AND revision = $2 AND ${DURABLY}`;
      return (
        await query<{ revision: string }>(`${change} RETURNING revision::text`, path, revision ?? 1, content)
      )?.revision;
    },
  };
}
