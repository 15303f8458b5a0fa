/** The PostgreSQL server of one system, with its counters. Commits are as durable as by default. */
const { Client } = require('pg');
const { startPostgres } = require('../peers/dbos/postgres');

/** A checkpoint or a vacuum would add its work to the turn that happens to run. */
const PARAMETERS = ['shared_preload_libraries=pg_stat_statements', 'checkpoint_timeout=1h', 'autovacuum=off'];

const COUNTERS = `SELECT coalesce(sum(calls), 0)::float8 AS statements,
  (SELECT sum(sessions) FROM pg_stat_database)::float8 AS connections,
  (pg_current_wal_insert_lsn() - '0/0')::float8 AS "walBytes" FROM pg_stat_statements`;

/** Selects each table, with expressions for the size of a row's values before and after compression. */
const TABLES = `SELECT relid::regclass::text AS name,
    string_agg(format('coalesce(octet_length(%I::%s), 0)', attname,
      CASE WHEN atttypid = 'bytea'::regtype THEN 'bytea' ELSE 'text' END), ' + ') AS plain,
    string_agg(format('coalesce(pg_column_size(%I), 0)', attname), ' + ') AS compressed
  FROM pg_stat_user_tables JOIN pg_attribute ON attrelid = relid AND attnum > 0 AND NOT attisdropped
  GROUP BY relid`;

/** Returns the size of a table with its indexes. A copy has no dead rows, and leaves the table as it is. */
async function measureCopy(query, name) {
  await query(`CREATE TEMPORARY TABLE copied (LIKE ${name} INCLUDING INDEXES INCLUDING STORAGE)`);
  await query(`INSERT INTO copied SELECT * FROM ${name}`);
  const [{ size }] = await query("SELECT pg_total_relation_size('copied')::float8 AS size");
  await query('DROP TABLE copied');
  return size;
}

/** Returns `rows`, `bytes`, `compressedBytes` and `diskBytes`, each as `live.…` for live output and as `lasting.…`. */
async function measureTables(query) {
  const sums = {};
  for (const { name, plain, compressed } of await query(TABLES)) {
    const [sizes] = await query(`SELECT count(*)::float8 AS rows, coalesce(sum(${plain}), 0)::float8 AS bytes,
      coalesce(sum(${compressed}), 0)::float8 AS "compressedBytes" FROM ${name}`);
    sizes.diskBytes = sizes.rows === 0 ? 0 : await measureCopy(query, name);
    for (const [field, value] of Object.entries(sizes)) {
      const key = `${name.includes('stream') ? 'live' : 'lasting'}.${field}`;
      sums[key] = (sums[key] ?? 0) + value;
    }
  }
  return sums;
}

/** Starts a server in `folder`. The statements of `query` and of the counters are not counted. */
async function startDatabase(folder) {
  const postgres = await startPostgres(folder, PARAMETERS);
  const client = new Client(postgres.url('postgres'));
  await client.connect();
  await client.query("CREATE EXTENSION pg_stat_statements; SET pg_stat_statements.track = 'none'");
  const query = async (sql) => (await client.query(sql)).rows;
  return {
    pid: postgres.pid,
    port: postgres.port,
    version: postgres.settings.server_version.split(' ')[0],
    query,
    readCounters: async () => (await query(COUNTERS))[0],
    measureTables: () => measureTables(query),
    async stop() {
      await client.end();
      await postgres.stop();
    },
  };
}

module.exports = { startDatabase };
