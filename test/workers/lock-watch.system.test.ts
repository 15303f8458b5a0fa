// Watches with short times on a real PostgreSQL. A cut proxy closes a connection as a kill does.
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { NoteTaken } from '../../src/activities/attempt/attempt-note';
import { checkRecovery } from '../../src/cli/commands/doctor/database';
import { openKeyring } from '../../src/storage/encryption/keyring';
import { parsePostgresAddress } from '../../src/storage/postgres/address';
import { Database } from '../../src/storage/postgres/database';
import { LockSession } from '../../src/storage/postgres/lock-session';
import { LockWatch, type LockWatchOptions } from '../../src/workers/deaths/lock-watch';
import { until } from '../support/cli';
import { HAS_POSTGRES, PostgresServer, runSql } from '../support/postgres-server';
import { TcpProxy } from '../support/tcp-proxy';

const ADDRESS = { token: 'dG9rZW4=', execution: { workflowId: 'task', runId: 'run' }, activityId: 'a' };
const TIMES = { poll: 20, cutOff: 50, grace: 100, recovery: 60_000 };
/** Time in ms in which a wrong report would arrive. */
const QUIET = 600;

(HAS_POSTGRES ? describe : describe.skip)('in PostgreSQL,', () => {
  let server: PostgresServer;
  let address: string;
  const cleanups: (() => Promise<void>)[] = [];
  beforeAll(async () => {
    server = await PostgresServer.start();
  }, 600_000);
  afterAll(() => server.close());
  beforeEach(async () => {
    address = await server.createDatabase();
    await openDatabase(address).health.probe();
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  });

  const openDatabase = (at: string) => new Database(parsePostgresAddress('ADDRESS', at));
  const changed = (fields: Partial<URL>) => Object.assign(new URL(address), fields).href;
  const listRows = (condition = 'true') =>
    runSql(address, `SELECT path, content FROM cadre_store.objects WHERE ${condition}`);
  const hasRows = (count: number, condition?: string) =>
    until(async () => (await listRows(condition)).length === count);
  const hasNotes = (count: number) => hasRows(count, 'bytes > 0');
  const listSessions = (name: string) =>
    runSql(address, `SELECT pid FROM pg_stat_activity WHERE application_name = '${name}'`);
  const endSessions = (name: string) =>
    runSql(
      address,
      `SELECT pg_terminate_backend(pid, 20000) FROM pg_stat_activity WHERE application_name = '${name}'`,
    );

  function openWatch({ at = address, times, ...options }: Partial<LockWatchOptions> & { at?: string } = {}) {
    const lost: unknown[] = [];
    const watch = new LockWatch({
      database: openDatabase(at),
      keyring: undefined,
      team: 'default/team',
      onLost: async (attempts) => void lost.push(...attempts),
      times: { ...TIMES, ...times },
      ...options,
    });
    cleanups.push(() => watch.close());
    watch.open();
    return { watch, lost };
  }

  /** Returns a watch behind a proxy, whose note is stored. */
  async function openOwner(options: Partial<LockWatchOptions> = {}, login: Partial<URL> = {}) {
    const proxy = await TcpProxy.listen(new URL(address).host);
    cleanups.push(() => proxy.close());
    const at = changed({ host: proxy.address, search: '?application_name=owner', ...login });
    const { watch } = openWatch({ at, ...options });
    const cutOffs: boolean[] = [];
    const remove = watch.addNote(ADDRESS, (isCutOff) => void cutOffs.push(isCutOff));
    await hasNotes(1);
    return { watch, proxy, cutOffs, remove: async () => remove?.() };
  }

  test('one of several later watchers reports the notes of a dead worker, and other teams do not', async () => {
    const { watch, proxy } = await openOwner();
    await watch.addNote({ ...ADDRESS, activityId: 'withdrawn' })?.();
    proxy.set('cut');
    const others = [openWatch({ team: 'default/other' }), openWatch({ team: 'other/team' })];
    await delay(QUIET);
    const watchers = [openWatch(), openWatch(), openWatch()];
    await until(() => watchers.some(({ lost }) => lost.length > 0));
    await hasRows(5);
    expect(watchers.flatMap(({ lost }) => lost)).toEqual([ADDRESS]);
    expect(others.flatMap(({ lost }) => lost)).toEqual([]);
  });

  test('a new note is stored without a delay, because a kill can follow at once', async () => {
    const { watch } = await openOwner();
    const timerThatNeverFires: NodeJS.Timeout = { unref: () => timerThatNeverFires } as NodeJS.Timeout;
    const timers = jest.spyOn(globalThis, 'setTimeout').mockReturnValue(timerThatNeverFires);
    watch.addNote({ ...ADDRESS, activityId: 'next' });
    timers.mockRestore();
    await hasRows(1, "convert_from(content, 'UTF8') LIKE '%next%'");
    expect(await listRows('bytes > 0')).toHaveLength(1);
  });

  test('a silent worker keeps its lock, also with `idle_session_timeout`', async () => {
    const name = new URL(address).pathname.slice(1);
    await runSql(address, `ALTER DATABASE ${name} SET idle_session_timeout = 1000`);
    const { proxy } = await openOwner();
    proxy.set('blackhole');
    const { lost } = openWatch();
    await delay(1000 + QUIET);
    expect(lost).toEqual([]);
    proxy.set('cut');
    await until(() => lost.length > 0);
  });

  test('a worker that connects again in time keeps its notes', async () => {
    const { proxy, cutOffs, remove } = await openOwner();
    const { lost } = openWatch({ times: { grace: 60_000 } });
    proxy.set('cut');
    await until(() => cutOffs.length === 1);
    await delay(QUIET);
    proxy.set('pass');
    await until(() => cutOffs.length === 2);
    expect(cutOffs).toEqual([true, false]);
    expect(await listRows('bytes > 0')).toHaveLength(1);
    await remove();
    expect(await listRows('bytes > 0')).toEqual([]);
    expect(lost).toEqual([]);
  });

  test('an attempt that has withdrawn its note during a cut learns of the end of that cut', async () => {
    const { proxy, cutOffs, remove } = await openOwner();
    proxy.set('cut');
    await until(() => cutOffs.length === 1);
    const removal = remove().catch(() => undefined);
    proxy.set('pass');
    await removal;
    await until(() => cutOffs.length === 2, 10_000);
    expect(cutOffs).toEqual([true, false]);
  });

  test('a worker with many notes does not write all of them again for each new one', async () => {
    const { watch } = await openOwner();
    const add = (activityId: string) => watch.addNote({ ...ADDRESS, activityId });
    for (let index = 0; index < 500; index += 1) add(`open-${index}`);
    await hasRows(1, "convert_from(content, 'UTF8') LIKE '%open-499%'");
    const write = jest.spyOn(LockSession.prototype, 'write');
    const began = performance.now();
    for (let index = 0; index < 50; index += 1) {
      add(`new-${index}`);
      await delay(10);
    }
    await hasRows(1, "convert_from(content, 'UTF8') LIKE '%new-49%'");
    const writes = write.mock.calls.length;
    write.mockRestore();
    // Time is the subject: at most two writes per second.
    expect(writes).toBeLessThanOrEqual(1 + (performance.now() - began) / 500);
  });

  test('a removal resolves only after its commit', async () => {
    const { proxy, remove } = await openOwner();
    proxy.set('blackhole');
    const removal = remove().then(() => 'removed');
    expect(await Promise.race([removal, delay(QUIET, 'waits')])).toBe('waits');
    proxy.set('pass');
    await removal;
    expect(await listRows('bytes > 0')).toEqual([]);
  });

  test('the removal of a note that a watcher has taken rejects', async () => {
    const { proxy, remove } = await openOwner();
    const { lost } = openWatch();
    proxy.set('cut');
    await until(() => lost.length > 0);
    proxy.set('pass');
    await expect(remove()).rejects.toThrow(NoteTaken);
  });

  test('a role without the right to create tables removes a note through the pool if it gets no session', async () => {
    await runSql(
      address,
      `CREATE ROLE limited LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA cadre_store TO limited;
       GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA cadre_store TO limited`,
    );
    const database = openDatabase(changed({ username: 'limited', password: 'secret' }));
    const { remove, cutOffs } = await openOwner({ database });
    await database.health.probe();
    await runSql(address, 'ALTER ROLE limited CONNECTION LIMIT 1');
    await runSql(address, "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'");
    await until(() => cutOffs.length > 0);
    await remove();
    expect(await listRows()).toEqual([]);
  });

  test('a watcher whose connection has broken takes no worker for dead', async () => {
    const { proxy } = await openOwner();
    const { lost } = openWatch({ at: changed({ search: '?application_name=watcher' }) });
    await hasRows(2);
    await endSessions('watcher');
    proxy.set('cut');
    await until(async () => (await listSessions('watcher')).length === 1);
    await delay(QUIET);
    expect(lost).toEqual([]);
  });

  test('a note from before a restart proves nothing to a new watcher, which deletes it later', async () => {
    const { proxy } = await openOwner();
    proxy.set('cut');
    await server.restart();
    const { lost } = openWatch({ times: { recovery: QUIET } });
    await hasNotes(0);
    await delay(QUIET);
    expect(lost).toEqual([]);
  });

  test('the notes of a team with a key are encrypted', async () => {
    const keyring = openKeyring(`one:${randomBytes(32).toString('base64')}`);
    const { proxy } = await openOwner({ keyring });
    expect(String((await listRows())[0]?.['content'])).not.toContain(ADDRESS.token);
    const { lost } = openWatch({ keyring });
    proxy.set('cut');
    await until(() => lost.length > 0);
    expect(lost).toEqual([ADDRESS]);
  });

  test('an ended attempt leaves no note, and a stopped worker leaves no row', async () => {
    const { watch } = openWatch();
    const remove = watch.addNote(ADDRESS);
    await hasNotes(1);
    await remove?.({ inBackground: true });
    await hasNotes(0);
    expect(await listRows()).toHaveLength(1);
    await watch.close();
    await hasRows(0);
  });

  test('any team deletes the row of a dead worker after a day', async () => {
    const { proxy } = await openOwner();
    openWatch({ team: 'default/living' });
    await hasRows(2);
    proxy.set('cut');
    await until(async () => (await listSessions('owner')).length === 0);
    await runSql(address, "UPDATE cadre_store.objects SET written_at = now() - interval '25 hours'");
    openWatch({ team: 'default/other' });
    await hasNotes(0);
    expect(await listRows()).toHaveLength(2);
  });

  test('an idle watcher stays while another worker has a note, then disconnects until its next attempt', async () => {
    const { remove } = await openOwner();
    const at = changed({ search: '?application_name=idle' });
    const { watch } = openWatch({ at, times: { idle: 100, recovery: 100 } });
    await hasRows(2);
    await delay(QUIET);
    expect(await listSessions('idle')).toHaveLength(1);
    await remove();
    await until(async () => (await listSessions('idle')).length === 0);
    expect(await listRows()).toHaveLength(1);
    await delay(QUIET);
    expect(await listSessions('idle')).toEqual([]);
    watch.addNote(ADDRESS);
    await hasNotes(1);
  });

  test('a worker behind a pooler stores no note, and `cadre doctor` says so', async () => {
    const at = await server.startPgBouncer(address);
    const { watch } = openWatch({ at });
    await until(() => watch.addNote(ADDRESS) === undefined);
    expect(await listRows()).toEqual([]);
    expect(await checkRecovery(openDatabase(at))).toMatchObject({ kind: 'warning' });
    expect(await checkRecovery(openDatabase(address))).toMatchObject({ kind: 'ok' });
  });
});
