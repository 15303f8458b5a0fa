/**
 * The connections of a process to one PostgreSQL database. All stores with the same address share them.
 *
 * 1. Nothing in the pool depends on a session: no named statement, no `SET`, no lock beyond a transaction. So a pooler may
 *    give each transaction another connection.
 * 2. Idle connections do not keep the process alive. They close soon, unless a long-lived worker runs.
 * 3. All work must be safe to repeat. A connection may break after its commit, and the work then runs again.
 * 4. A process that has seen the tables never creates them again. Empty tables would be in the way of a restore.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type * as Driver from 'pg';
import { backoff } from '../../core/time/backoff';
import { codeOf } from '../../core/errors/error-code';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { type STORES, accessDenied } from '../../core/errors/store-outage';
import { checkPeerVersion } from '../../util/peer-version';
import { PROBE_PATIENCE, StoreHealth, markUnsent } from '../store-health';
import { type PostgresAddress, parsePostgresAddress } from './address';
import { cancelQuery } from './cancel-query';
import { type ClientClass, createClientClass } from './client-class';
import { classifyError, isConnectTimeout, isQueryTimeout } from './error-kinds';
import { SCHEMA_VERSION, UNFINISHED_MOVE, createTables, formatGrants, formatSetup } from './schema';

export type Query = <Row extends object>(sql: string, values?: unknown[]) => Promise<Row[]>;

/** The failure with which a store reports an outage. */
type Outage = keyof typeof STORES;

/** A condition that is always true. It makes the commit wait for the disk, even if the server's default does not. */
export const DURABLY =
  "CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) = 'on' ELSE true END";

/** Times in ms. The wait for a connection includes the pool's queue. */
const TIMES = { connectionTimeoutMillis: 15_000, query_timeout: 30_000, idleTimeoutMillis: 5000 };
/** Idle time in ms while a long-lived worker runs. It outlasts a model call, and ends before gateways drop a connection. */
const WORKER_IDLE_TIME = 120_000;
/** Idle time in ms after which TCP checks a connection. After a silent failover, a query would wait for its timeout. */
const KEEP_ALIVE_DELAY = 5000;
/** The server ends the transaction of a frozen worker, because its locks would block the retry on another one. */
const BEGIN = {
  write: `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '20s'; SELECT ${DURABLY}`,
  read: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL idle_in_transaction_session_timeout = '20s'",
};
const NO_PRIVILEGE = '42501';
const TABLES_ARE_GONE =
  "Cadre's tables are gone. If the database is being restored, work continues after that. If it is new, restart this process or run `cadre doctor`, which creates them";
/** Time in ms for which work is repeated, as for a bucket. Clients have no other retry. */
const PATIENCE = 20_000;

/** A registered symbol, because a web app's routes and a configuration may each load a copy of this module. */
const DATABASES = Symbol.for(`cadre.postgres.databases.${SCHEMA_VERSION}`);

/** Connects on first use. Throws InputInvalid, and ConfigInvalid if the driver is missing. */
export function openDatabase(variable: string, address: string): Database {
  const all = ((globalThis as { [DATABASES]?: Map<string, Database> })[DATABASES] ??= new Map<
    string,
    Database
  >());
  const database = all.get(address) ?? new Database(parsePostgresAddress(variable, address));
  all.set(address, database);
  return database;
}

export class Database {
  readonly location: string;
  /** The quoted name. */
  readonly schema: string;
  readonly health: StoreHealth;
  // Private fields keep the password out of logged objects.
  readonly #address: PostgresAddress;
  readonly #Client: ClientClass;
  readonly #pool: Driver.Pool;
  readonly #isMoving: boolean;
  #prepared: Promise<void> | undefined;
  #hadTables = false;
  /** Number of long-lived workers that use this database. */
  #workers = 0;

  /** `isMoving`: true for `cadre move-storage`. Others must not use a partial copy, which lacks recorded effects. */
  constructor(address: PostgresAddress, { isMoving = false } = {}) {
    this.#isMoving = isMoving;
    this.location = address.location;
    this.schema = `"${address.schema}"`;
    this.#address = address;
    this.#Client = createClientClass(loadDriver(), address);
    const probe = `SELECT FROM ${this.schema}.version`;
    this.health = new StoreHealth(
      this.location,
      () => this.#repeat('ArtifactsUnavailable', (query) => query(probe), PROBE_PATIENCE),
      (until) => this.#keepConnections(until),
    );
    this.#pool = new (loadDriver().Pool)({
      ...this.#settings,
      Client: this.#Client,
      max: address.connections,
      allowExitOnIdle: true,
    });
    // Queries report their errors. An event without a listener would end the process.
    this.#pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));
  }

  query<Row extends object>(outage: Outage, sql: string, values?: unknown[]): Promise<Row[]> {
    return this.connect(outage, (query) => query<Row>(sql, values));
  }

  /** A `read` sees one snapshot, and a `write` is durable when it returns. `work` must use only its `query`. */
  transaction<Result>(
    outage: Outage,
    kind: keyof typeof BEGIN,
    work: (query: Query) => Promise<Result>,
  ): Promise<Result> {
    return this.connect(outage, async (query) => {
      await query(BEGIN[kind]);
      const result = await work(query);
      await query('COMMIT');
      return result;
    });
  }

  /** @internal Returns a connection outside the pool, which is not open yet. */
  makeClient(): Driver.Client {
    return new this.#Client(this.#settings).on('error', ignore);
  }

  #keepConnections(until: AbortSignal): void {
    this.#workers += 1;
    this.#pool.options.idleTimeoutMillis = WORKER_IDLE_TIME;
    until.addEventListener('abort', () => {
      this.#workers -= 1;
      if (this.#workers === 0) this.#shortenIdleTime();
    });
  }

  #shortenIdleTime(): void {
    this.#pool.options.idleTimeoutMillis = TIMES.idleTimeoutMillis;
    // The pool sets the timer of a connection when it gets the connection back.
    const idle = Array.from({ length: this.#pool.idleCount }, () => this.#pool.connect());
    void Promise.allSettled(idle).then((results) => {
      for (const result of results) if (result.status === 'fulfilled') result.value.release();
    });
  }

  get #settings(): Driver.ClientConfig {
    return {
      connectionString: this.#address.url,
      fallback_application_name: 'cadre',
      keepAlive: true,
      keepAliveInitialDelayMillis: KEEP_ALIVE_DELAY,
      ...TIMES,
      connectionTimeoutMillis: Math.max(TIMES.connectionTimeoutMillis, this.#address.connectTimeout ?? 0),
    };
  }

  /** @internal Calls `work` when it has a connection, and again after a passing failure, for `patience` ms. */
  connect<Result>(
    outage: Outage,
    work: (query: Query) => Promise<Result>,
    patience = PATIENCE,
  ): Promise<Result> {
    return this.health.run(outage, (assertWanted) => this.#repeat(outage, work, patience, assertWanted));
  }

  async #repeat<Result>(
    outage: Outage,
    work: (query: Query) => Promise<Result>,
    patience: number,
    assertWanted?: () => void,
  ): Promise<Result> {
    let deadline: number | undefined;
    let hasBegun = false;
    // After a restart of the server, each connection in the pool fails once. Those tries need no pause.
    for (let failures = -this.#pool.totalCount; ; failures += 1) {
      const began = performance.now();
      try {
        assertWanted?.();
        await (this.#prepared ??= this.#use((query) => this.#prepare(query)).catch((error: unknown) => {
          this.#prepared = undefined;
          throw error;
        }));
        return await this.#use((query) => {
          assertWanted?.();
          hasBegun = true;
          return work(query);
        });
      } catch (error) {
        if (isCadreError(error)) throw error;
        const kind = classifyError(error);
        if (kind === 'noTables') this.#prepared = undefined;
        if (kind !== 'denied') this.health.reportFailure();
        // A database that has never existed probably has another name.
        const passes = kind === 'passing' || (kind === 'noDatabase' && this.#hadTables);
        deadline ??= (isConnectTimeout(error) ? began : performance.now()) + patience;
        if (!passes || performance.now() > deadline)
          throw markUnsent(this.#describe(outage, error), !hasBegun);
        await delay(Math.random() * backoff(failures, 100, 2000));
      }
    }
  }

  async #use<Result>(work: (query: Query) => Promise<Result>): Promise<Result> {
    const client = await this.#pool.connect();
    try {
      const result = await work(async (sql, values) => (await client.query(sql, values)).rows as never);
      client.release();
      return result;
    } catch (error) {
      // Closing the connection also rolls its transaction back.
      const close = (): void => client.release(true);
      // A pooler finds the query only while its connection is open.
      if (isQueryTimeout(error)) void cancelQuery(client, this.makeClient()).then(close, close);
      else close();
      throw error;
    }
  }

  /** Makes the tables if they are missing, and checks their version. */
  async #prepare(query: Query): Promise<void> {
    const { schema } = this.#address;
    const inspect = async (): Promise<{
      role: string;
      encoding: string;
      hasSchema: boolean;
      hasTables: boolean;
    }> => {
      const sql = `SELECT quote_ident(current_user) AS role, EXISTS (SELECT FROM pg_namespace WHERE nspname = $1) AS "hasSchema",
        EXISTS (SELECT FROM pg_tables WHERE schemaname = $1 AND tablename = 'version') AS "hasTables", getdatabaseencoding() AS encoding`;
      return (await query(sql, [schema]))[0] as never;
    };
    const { role, encoding, hasTables } = await inspect();
    // Another encoding would refuse the outcome of an effect that has already happened.
    if (encoding !== 'UTF8' && encoding !== 'SQL_ASCII')
      throw needsPerson(
        `Expected the encoding UTF8, got ${encoding}. Create a database with ENCODING 'UTF8'`,
      );
    try {
      if (!hasTables && !this.#hadTables) {
        await query(`${BEGIN.write}; SELECT pg_advisory_xact_lock(hashtext('cadre.${schema}'))`);
        const now = await inspect();
        // `IF NOT EXISTS` would need the right to create schemas even if this one exists.
        if (!now.hasSchema) await query(`CREATE SCHEMA ${this.schema}`);
        if (!now.hasTables) await query(createTables(schema));
        await query('COMMIT');
      }
      const [found] = await query<{ version: number | null; isPartial: boolean }>(
        `SELECT max(version) AS version,
         EXISTS (SELECT FROM ${this.schema}.actions WHERE path = '${UNFINISHED_MOVE}') AS "isPartial" FROM ${this.schema}.version`,
      );
      // `pg_restore` creates all tables before it fills them.
      if (found?.version === null)
        throw new Error(
          `Cadre's table \`version\` is empty. If a restore runs, work continues after it. Otherwise run: INSERT INTO ${this.schema}.version VALUES (${SCHEMA_VERSION})`,
        );
      if (found?.version !== SCHEMA_VERSION)
        throw needsPerson(
          `Expected version ${SCHEMA_VERSION} of Cadre's tables, got ${found?.version}. Upgrade Cadre`,
        );
      if (found.isPartial && !this.#isMoving)
        throw needsPerson('The move to this database is unfinished. Finish it with `cadre move-storage`');
      this.#hadTables = true;
    } catch (error) {
      if (codeOf(error) !== NO_PRIVILEGE) throw error;
      const [right, sql] = hasTables
        ? ['use', formatGrants(schema, role)]
        : ['create', formatSetup(schema, role)];
      throw needsPerson(
        `The role ${role} may not ${right} Cadre's tables. Run this SQL as an administrator:\n${sql}`,
      );
    }
  }

  /** Keeps no cause, because the driver's errors may refer to the connection or quote stored values. */
  #describe(outage: Outage, error: unknown): CadreError {
    const kind = classifyError(error);
    const reason = (error instanceof Error && error.message) || codeOf(error);
    const message = `Cannot use ${this.location}: ${kind === 'noTables' ? TABLES_ARE_GONE : reason}`;
    return kind === 'denied' ? accessDenied(outage, message) : new CadreError(outage, message);
  }
}

function needsPerson(message: string): Error {
  return Object.assign(new Error(message), { code: 'SETUP' });
}

function loadDriver(): typeof Driver {
  checkPeerVersion('pg', 'A store in PostgreSQL', 'ConfigInvalid');
  try {
    return require('pg') as typeof Driver;
  } catch (cause) {
    throw new CadreError('ConfigInvalid', 'A store in PostgreSQL requires the package pg: npm install pg', {
      cause,
    });
  }
}

function ignore(): void {}
