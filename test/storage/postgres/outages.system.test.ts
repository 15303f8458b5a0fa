// A client's requests while a stand-in refuses connections as poolers do, in front of a real PostgreSQL.
import { once } from 'node:events';
import { type Server, type Socket, connect, createServer } from 'node:net';
import { Client } from 'pg';
import { freePort } from '../../../examples/fleet/s3-server';
import { outageOf, toDeniedFailure } from '../../../src/core/errors/store-outage';
import { parsePostgresAddress } from '../../../src/storage/postgres/address';
import { Database } from '../../../src/storage/postgres/database';
import { classifyError } from '../../../src/storage/postgres/error-kinds';
import { PostgresArtifactStore } from '../../../src/storage/postgres/postgres-artifact-store';
import { HAS_POSTGRES, PostgresServer, runSql } from '../../support/postgres-server';
import { StoreGate } from '../../../src/workers/outages/store-gate';
import { until } from '../../support/cli';

/** Each store has its own pool, like a process that has just started. */
const open = (at: string) => new PostgresArtifactStore(new Database(parsePostgresAddress('ADDRESS', at)));
const failureOf = (work: Promise<unknown>) =>
  work.then(
    () => new Error('It has worked'),
    (error: Error) => error,
  );

function errorResponse(code: string, message: string): Buffer {
  const fields = Buffer.from(`SFATAL\0C${code}\0M${message}\0\0`);
  const head = Buffer.from('E\0\0\0\0');
  head.writeInt32BE(fields.length + 4, 1);
  return Buffer.concat([head, fields]);
}

test.each([
  [{ code: 'ENOTFOUND' }, 'passing'],
  [{ code: 'EAI_AGAIN' }, 'passing'],
  [{ code: 'ETIMEDOUT' }, 'passing'],
  [{ code: 'ENOENT', syscall: 'connect' }, 'passing'],
  [{ code: 'ENOENT', syscall: 'open' }, 'other'],
  [{ message: 'timeout exceeded when trying to connect' }, 'passing'],
  [{ message: 'Connection terminated due to connection timeout' }, 'passing'],
  [{ code: '08P01', message: 'SASL authentication failed' }, 'login'],
  [{ code: 'XX000', message: 'Tenant or user not found' }, 'login'],
  [{ code: '08P01', message: 'unsupported startup parameter: options' }, 'other'],
  [{ code: '42501', message: 'permission denied for table objects' }, 'denied'],
])('the error %j has the kind %s', (fields, kind) => {
  expect(classifyError(Object.assign(new Error(), fields))).toBe(kind);
});

(HAS_POSTGRES ? describe : describe.skip)('in PostgreSQL,', () => {
  let server: PostgresServer;
  let address: string;
  let pooler: Server | undefined;
  const sockets: Socket[] = [];
  beforeAll(async () => {
    server = await PostgresServer.start();
  }, 600_000);
  afterAll(() => server.close());
  beforeEach(async () => {
    address = await server.createDatabase();
  });
  afterEach(() => {
    pooler?.close();
    for (const socket of sockets.splice(0)) socket.destroy();
  });
  const changed = (fields: Partial<URL>) => Object.assign(new URL(address), fields).href;

  /** Answers one connection with each refusal, and forwards the later ones. */
  async function startPooler(port: number, refusals: Buffer[]): Promise<void> {
    pooler = createServer((near) => {
      sockets.push(near.on('error', () => undefined));
      const refusal = refusals.shift();
      if (refusal !== undefined) {
        near.once('data', () => near.end(refusal));
        return;
      }
      const far = connect(Number(new URL(address).port), '127.0.0.1').on('error', () => undefined);
      sockets.push(far);
      near.pipe(far).pipe(near);
    }).listen(port, '127.0.0.1');
    await once(pooler, 'listening');
  }

  test.each([
    ['08P01', 'no more connections allowed (max_client_conn)'],
    ['08P01', 'server login has been failing, try again later (server_login_retry)'],
    ['XX000', 'Max client connections reached'],
    ['XX000', "Couldn't connect to compute node"],
    ['57P03', 'the database system is starting up'],
  ])('the first request of a process outlasts %s %s', async (code, message) => {
    const port = await freePort();
    const refusals = [errorResponse(code, message)];
    await startPooler(port, refusals);
    expect(await open(changed({ port: `${port}` })).recall('a')).toBeUndefined();
    expect(refusals).toEqual([]);
  });

  test('the first request of a process waits until the server listens', async () => {
    const port = await freePort();
    const store = open(changed({ port: `${port}` }));
    const refused = new Promise<void>((resolve) => store.database.health.onFailure(resolve));
    const read = store.recall('a');
    await refused;
    await startPooler(port, []);
    expect(await read).toBeUndefined();
  });

  test('a request does not wait for the server if a stopping worker has given it up', async () => {
    const store = open(changed({ port: `${await freePort()}` }));
    const { health } = store.database;
    health.onFailure(() => health.failFast('The store is down'));
    await expect(store.recall('a')).rejects.toThrow('The store is down');
  });

  test('a refused login is an outage, and is not repeated', async () => {
    const store = open(changed({ password: 'earlier' }));
    const failed = jest.fn();
    store.database.health.onFailure(failed);
    expect(outageOf(await failureOf(store.recall('a')))?.cause.message).toContain('authentication failed');
    expect(failed).toHaveBeenCalledTimes(1);
  });

  test('tables that a restore has not filled yet are an outage, and need no person', async () => {
    await open(address).recall('a');
    await runSql(address, 'DELETE FROM cadre_store.version');
    const failure = await failureOf(open(address).recall('a'));
    expect(toDeniedFailure(failure)).toBeUndefined();
    expect(outageOf(failure)?.cause.message).toContain('restore');
  });

  test('only a long-lived worker keeps its idle connections, and only until it stops', async () => {
    const start = async (name: string, isLongLived: boolean) => {
      const store = open(changed({ search: `?application_name=${name}` }));
      const gate = new StoreGate([store], console, isLongLived);
      await gate.run();
      await store.recall('a');
      return gate;
    };
    const list = () =>
      runSql(
        address,
        "SELECT application_name AS name FROM pg_stat_activity WHERE application_name LIKE 'w-%'",
      );
    const running = await start('w-running', true);
    (await start('w-stopped', true)).close();
    await start('w-function', false);
    await until(async () => (await list()).length <= 1);
    expect(await list()).toEqual([{ name: 'w-running' }]);
    running.close();
  });

  test('a query that times out behind a lock ends on the server too', async () => {
    await open(address).recall('a');
    const locker = new Client(address);
    await locker.connect();
    try {
      await locker.query('BEGIN; LOCK cadre_store.objects');
      const store = open(changed({ search: '?application_name=waiting&query_timeout=1000' }));
      await expect(store.recall('a')).rejects.toThrow('Query read timeout');
      const sql = "SELECT FROM pg_stat_activity WHERE application_name = 'waiting'";
      await until(async () => (await runSql(address, sql)).length === 0);
    } finally {
      await locker.end();
    }
  });

  test('a process does not create lost tables again, and continues when they are back', async () => {
    const store = open(address);
    await store.recall('a');
    await runSql(address, 'DROP SCHEMA cadre_store CASCADE');
    for (const name of ['a', 'b'])
      expect(outageOf(await failureOf(store.recall(name)))?.cause.message).toMatch(
        /tables are gone.*restart/,
      );
    await open(address).record('a', Buffer.from('x'));
    expect(await store.recall('a')).toEqual(Buffer.from('x'));
  });
});
