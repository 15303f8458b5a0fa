import { randomUUID } from 'node:crypto';
import { isPostgresAddress, parsePostgresAddress } from '../../../storage/postgres/address';
import type { Database } from '../../../storage/postgres/database';
import { isPooled } from '../../../storage/postgres/is-pooled';
import { Objects } from '../../../storage/postgres/objects';
import { type Finding, ok } from './finding';

/** Time in ms for which a connection is tried again. A wrong host or port should show soon. */
const PATIENCE = 3000;

/** Reports the parameters of PostgreSQL addresses that have no effect. The check of each store reports an invalid address. */
export function checkAddresses(): Finding[] {
  return ['CADRE_ARTIFACTS', 'CADRE_LEDGER', 'CADRE_STREAMS'].flatMap((variable): Finding[] => {
    const address = process.env[variable];
    try {
      const warnings = isPostgresAddress(address) ? parsePostgresAddress(variable, address).warnings : [];
      return warnings.map((message) => ({ check: 'address', kind: 'warning', message }));
    } catch {
      return [];
    }
  });
}

/** Makes the tables if necessary, and checks the role's rights and the server's settings. Throws the store's outage. */
export async function checkDatabase(check: 'artifacts' | 'ledger', database: Database): Promise<Finding> {
  const { location, schema } = database;
  const outage = check === 'ledger' ? 'LedgerUnavailable' : 'ArtifactsUnavailable';
  await database.connect(outage, () => Promise.resolve(), PATIENCE);
  const [server] = await database.query<{
    version: string;
    fsync: string;
    role: string;
    denied: string | null;
  }>(
    outage,
    `SELECT split_part(current_setting('server_version'), ' ', 1) AS version, current_setting('fsync') AS fsync,
       quote_ident(current_user) AS role,
       (SELECT string_agg(DISTINCT oid::regclass::text, ', ') FROM pg_class, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS privilege
        WHERE relnamespace = $1::regnamespace AND relkind = 'r' AND relname <> 'version'
          AND NOT has_table_privilege(oid, privilege)) AS denied`,
    [schema],
  );
  const { version, fsync, role, denied } = server ?? {};
  if (denied) {
    const fix = `Run as an administrator: GRANT SELECT, INSERT, UPDATE, DELETE ON ${denied} TO ${role};`;
    return { check, kind: 'failed', message: `the role ${role} lacks rights in ${location}`, fix };
  }
  // A replica refuses even the removal of a missing row.
  await new Objects(database).remove(`doctor/${randomUUID()}`);
  if (fsync === 'on') return ok(check, `${location}, PostgreSQL ${version}`);
  const fix = 'Set `fsync = on`, unless your provider makes commits durable in another way.';
  return {
    check,
    kind: 'warning',
    message: `${location} has fsync off: a power failure may lose recorded calls`,
    fix,
  };
}

/** Reports whether workers can hold the lock that proves their death to other machines. */
export async function checkRecovery(database: Database): Promise<Finding> {
  const client = database.makeClient();
  try {
    await client.connect();
    if (!(await isPooled(client)))
      return ok('recovery', "other machines can continue a killed worker's model steps before their timeout");
    return {
      check: 'recovery',
      kind: 'warning',
      message: `${database.location} is behind a pooler: on other machines, a killed worker's steps wait for their heartbeat timeout`,
      fix: 'Give long-lived workers the direct address in CADRE_ARTIFACTS. Keep the pooled one for clients and functions.',
    };
  } finally {
    await client.end();
  }
}
