// The stores on a real PostgreSQL server that starts empty, crashes, loses connections and refuses rights.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { outageOf, toDeniedFailure } from '../../../src/core/errors/store-outage';
import { parsePostgresAddress } from '../../../src/storage/postgres/address';
import { Database } from '../../../src/storage/postgres/database';
import { PostgresArtifactStore } from '../../../src/storage/postgres/postgres-artifact-store';
import { PostgresLedger } from '../../../src/storage/postgres/postgres-ledger';
import { VALUE_MAXIMUM_BYTES } from '../../../src/storage/stored-values';
import { Cli, until } from '../../support/cli';
import { PostgresServer, runSql } from '../../support/postgres-server';
import { INSTALL_TIMEOUT } from '../../support/stack/install';
import { TemporaryFolder } from '../../support/temporary-folder';

let server: PostgresServer;
let address: string;
beforeAll(async () => {
  server = await PostgresServer.start();
}, INSTALL_TIMEOUT);
afterAll(() => server.close());
beforeEach(async () => {
  address = await server.createDatabase();
});

/** Each store has its own pool, like another process. */
const open = (at = address) => new PostgresArtifactStore(new Database(parsePostgresAddress('ADDRESS', at)));
const changed = (fields: Partial<URL>) => Object.assign(new URL(address), fields).href;
const failureOf = (work: Promise<unknown>) =>
  work.then(
    () => new Error('It has worked'),
    (error: Error) => error,
  );
const [effect, intent] = [
  { action: 'a', agent: 'b', name: 'c' },
  { id: 'i', resolutions: 0, attemptAt: 0 },
];
const CHUNKED = 9 * 1024 * 1024;

test.each(['directly', 'behind PgBouncer'])(
  'ten starters make the tables %s, and one write wins',
  async (how) => {
    const at = how === 'directly' ? address : await server.startPgBouncer(address);
    const stores = Array.from({ length: 10 }, () => open(at));
    const records = await Promise.all(
      stores.map((store, index) => store.record('a/b', Buffer.alloc(CHUNKED, index))),
    );
    const first = Buffer.alloc(CHUNKED, records[0]?.[0]);
    expect(records.every((one) => first.equals(one))).toBe(true);
    const begun = await Promise.all(
      stores.map(({ database }, id) =>
        new PostgresLedger(database).begin(effect, { ...intent, id: `${id}` }),
      ),
    );
    expect(begun.filter(({ kind }) => kind === 'fresh')).toHaveLength(1);
  },
);

test('a query that times out behind PgBouncer ends on the server too', async () => {
  const { database } = open(`${await server.startPgBouncer(address)}?query_timeout=1000`);
  await expect(database.query('ArtifactsUnavailable', 'SELECT pg_sleep(600)')).rejects.toThrow('timeout');
  const sql = "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
  await until(async () => (await runSql(address, sql)).length === 0);
});

test('a role without the right gets SQL that works, and its tasks wait for a person', async () => {
  await runSql(address, `CREATE ROLE "web-app" LOGIN PASSWORD 'hunter/2'`);
  const store = open(changed({ username: 'web-app', password: 'hunter/2' }));
  const error = await failureOf(store.recall('a'));
  expect(toDeniedFailure(error)).toBeDefined();
  await runSql(address, error.message.slice(error.message.indexOf('CREATE')));
  expect(await store.record('a', Buffer.from('b'))).toEqual(Buffer.from('b'));
});

test('tables of a later version are refused', async () => {
  await open().recall('a');
  await runSql(address, 'UPDATE cadre_store.version SET version = 2');
  await expect(open().recall('a')).rejects.toThrow('got 2. Upgrade Cadre');
});

test('each write that has returned survives a crash, although the database commits asynchronously', async () => {
  await runSql(address, `ALTER DATABASE ${new URL(address).pathname.slice(1)} SET synchronous_commit = off`);
  const store = open();
  const written: string[] = [];
  const write = async (writer: number) => {
    for (let number = 0; ; number += 1) {
      await store.record(`w/${writer}-${number}`, Buffer.from('x'));
      written.push(`w/${writer}-${number}`);
    }
  };
  const writers = [1, 2, 3].map((writer) => failureOf(write(writer)));
  await until(() => written.length > 1100);
  await server.crash();
  for (const error of await Promise.all(writers)) expect(outageOf(error)).toBeDefined();
  await server.restart();
  const found = new Set<string>();
  for await (const { name } of store.listRecords('w')) found.add(name);
  expect(written.filter((name) => !found.has(name))).toEqual([]);
  expect(await store.removeRecords('w')).toBe(found.size);
});

test('a write counts once if its connection is lost after the commit', async () => {
  let lose: string | undefined;
  const proxy = createServer((client) => {
    const upstream = connect(Number(new URL(address).port), '127.0.0.1');
    for (const socket of [client, upstream])
      socket
        .unref()
        .on('error', () => undefined)
        .on('close', () => (client.destroy(), upstream.destroy()));
    client.pipe(upstream).on('data', (bytes: Buffer) => {
      if (lose === undefined || !bytes.includes(lose)) return void client.write(bytes);
      lose = undefined;
      return void client.destroy();
    });
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const store = open(changed({ port: `${(proxy.address() as AddressInfo).port}` }));
  const ledger = new PostgresLedger(store.database);
  await store.recall('a');
  const losing = async <Result>(answer: string, work: () => Promise<Result>) => {
    lose = answer;
    const result = await work();
    expect(lose).toBeUndefined();
    return result;
  };
  expect(await losing('INSERT 0 1', () => store.record('a', Buffer.from('x')))).toEqual(Buffer.from('x'));
  expect((await losing('COMMIT', () => store.record('b', Buffer.alloc(CHUNKED)))).length).toBe(CHUNKED);
  expect(await losing('INSERT 0 1', () => ledger.begin(effect, intent))).toEqual({ kind: 'fresh' });
  expect(await losing('UPDATE 1', () => ledger.settle(effect, { value: 1 }))).toEqual({
    outcome: { value: 1 },
    undone: false,
  });
  expect(await runSql(address, 'SELECT revision FROM cadre_store.actions')).toEqual([{ revision: '2' }]);
  proxy.close();
});

test('a value of the largest size comes back whole, and its removal leaves no chunk', async () => {
  const [store, content] = [open(), randomBytes(VALUE_MAXIMUM_BYTES)];
  await store.record('large/value', content);
  expect(content.equals((await store.recall('large/value')) ?? Buffer.alloc(0))).toBe(true);
  await store.removeRecords('large');
  expect(await runSql(address, 'SELECT path FROM cadre_store.chunks')).toEqual([]);
}, 300_000);

test('doctor names the database, a wrong password and a missing right, and prints no password', async () => {
  const folder = new TemporaryFolder();
  // PostgreSQL's port serves as a Temporal server that does not answer.
  const cli = Cli.at({ address: new URL(address).host }, folder);
  const check = async (CADRE_ARTIFACTS: string) => {
    const doctor = cli.start(['doctor'], { CADRE_ARTIFACTS });
    await doctor.says(/configuration/);
    doctor.kill('SIGKILL');
    expect(doctor.stdout + doctor.stderr).not.toContain(new URL(CADRE_ARTIFACTS).password);
    return doctor.stdout;
  };
  expect(await check(address)).toMatch(/✓ artifacts .*\(schema cadre_store\), PostgreSQL \d.*\n✓ ledger/);
  expect(await check(changed({ password: 'hunter' }))).toContain('authentication failed');
  await runSql(address, "CREATE ROLE reader LOGIN PASSWORD 'hunter' IN ROLE pg_read_all_data");
  expect(await check(changed({ username: 'reader', password: 'hunter' }))).toMatch(
    /GRANT .*cadre_store.objects.* TO reader/s,
  );
  folder.remove();
});
