// Checks the variables of examples/chat/compose.yaml, and runs its SQL. test/stack/compose.stack.test.ts runs all services.
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parse } from 'yaml';
import { parsePostgresAddress } from '../../src/storage/postgres/address';
import { Database } from '../../src/storage/postgres/database';
import { PostgresArtifactStore } from '../../src/storage/postgres/postgres-artifact-store';
import { HAS_POSTGRES, PostgresServer, runSql } from '../support/postgres-server';
import { run } from '../support/stack/install';

interface Service {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string | null>>;
  readonly env_file: readonly unknown[];
}

const text = readFileSync(join(__dirname, '../../examples/chat/compose.yaml'), 'utf8');
const { services } = parse(text, { merge: true }) as {
  services: Record<'web' | 'worker' | 'postgres-roles', Service>;
};

test("the web app gets the encryption key and the other shared settings, but not the file with the provider's key", () => {
  const shared = { CADRE_ENCRYPTION_KEYS: null, CADRE_LEDGER: null, CADRE_STREAMS: null };
  expect(services.web.environment).toMatchObject(shared);
  expect(services.web.environment['TEMPORAL_NAMESPACE']).toBe(
    services.worker.environment['TEMPORAL_NAMESPACE'],
  );
  expect(services.web.env_file).toEqual([{ path: '.env.app', required: false }]);
});

test("workers do not get the other roles' passwords from .env", () => {
  const names = new Set(text.match(/POSTGRES_\w*PASSWORD/g));
  const passed = [...names].filter((name) => services.worker.environment[name] !== '');
  expect(passed).toEqual(['POSTGRES_WORKER_PASSWORD']);
});

(HAS_POSTGRES ? describe : describe.skip)('the service postgres-roles', () => {
  let server: PostgresServer;
  let admin: string;

  /** The password of each role is its name. */
  const at = (role: string, database: string): string =>
    `postgres://${role}:${role}@${new URL(admin).host}/${database}`;
  const open = (role: string): PostgresArtifactStore =>
    new PostgresArtifactStore(new Database(parsePostgresAddress('ADDRESS', at(role, 'shop'))));

  async function createRoles(): Promise<void> {
    const { command, environment } = services['postgres-roles'];
    const [program = '', ...args] = command.map((part) => part.split('$$').join('$'));
    const env = {
      PATH: `${server.bin}${delimiter}${process.env['PATH']}`,
      PGHOST: '127.0.0.1',
      PGPORT: new URL(admin).port,
      PGUSER: 'shop',
      PGPASSWORD: 'shop',
      PGOPTIONS: String(environment['PGOPTIONS']),
      WEB_PASSWORD: 'web',
      WORKER_PASSWORD: 'worker',
      TEMPORAL_PASSWORD: 'temporal',
    };
    await run(program, args, { env });
  }

  async function expectSeparation(): Promise<void> {
    for (const role of ['web', 'worker']) {
      for (const database of ['temporal', 'visibility'])
        await expect(runSql(at(role, database), 'SELECT')).rejects.toThrow('permission denied');
      await expect(runSql(at(role, 'shop'), 'SELECT FROM pg_authid')).rejects.toThrow('permission denied');
    }
    await expect(runSql(at('temporal', 'shop'), 'SELECT FROM cadre_store.objects')).rejects.toThrow(
      'permission denied',
    );
  }

  beforeEach(async () => {
    server = await PostgresServer.start();
    // As in the image, `shop` is the first superuser. Only another one can rename it.
    const first = await server.createDatabase();
    admin = Object.assign(new URL(first), { username: 'admin', password: 'admin' }).href;
    await runSql(first, "CREATE ROLE admin SUPERUSER LOGIN PASSWORD 'admin'");
    await runSql(
      admin,
      `ALTER ROLE ${new URL(first).username} RENAME TO shop; ALTER ROLE shop PASSWORD 'shop'`,
    );
    await runSql(admin, 'CREATE DATABASE shop OWNER shop');
  }, 600_000);
  afterEach(() => server.close());

  test('keeps the app and Temporal apart on a new volume', async () => {
    await createRoles();
    const reference = await open('web').put(Buffer.from('new'));
    expect(Buffer.from(await open('worker').get(reference)).toString()).toBe('new');
    await runSql(at('temporal', 'visibility'), 'CREATE EXTENSION btree_gin; CREATE TABLE executions ()');
    await expectSeparation();
  });

  test("hands the superuser's tables of an existing volume to separate roles, and can run again", async () => {
    const reference = await open('shop').put(Buffer.from('old'));
    for (const name of ['temporal', 'visibility'])
      await runSql(at('shop', 'shop'), `CREATE DATABASE ${name}`);
    const objects = `CREATE EXTENSION btree_gin; CREATE TYPE kind AS ENUM (); CREATE TYPE pair AS (); CREATE DOMAIN price int;
      CREATE TABLE "Orders" (id serial PRIMARY KEY, other int GENERATED ALWAYS AS IDENTITY); CREATE SEQUENCE numbers;
      CREATE VIEW recent AS SELECT; CREATE FUNCTION one(varchar) RETURNS int RETURN 1`;
    const changes = `INSERT INTO "Orders" DEFAULT VALUES; ALTER TABLE "Orders" ADD note text; CREATE TABLE later ();
      DROP TYPE kind, pair, price; DROP SEQUENCE numbers; DROP VIEW recent; DROP FUNCTION one`;
    const owners = { shop: 'web', temporal: 'temporal', visibility: 'temporal' };
    for (const database of Object.keys(owners)) await runSql(at('shop', database), objects);

    await createRoles();
    await createRoles();

    expect(Buffer.from(await open('worker').get(reference)).toString()).toBe('old');
    await open('web').put(Buffer.from('new'));
    for (const [database, role] of Object.entries(owners)) await runSql(at(role, database), changes);
    await expectSeparation();
  });
});
