import { randomBytes } from 'node:crypto';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openDatabase } from '../../../src/storage/postgres/database';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { PostgresListener } from '../../../src/storage/streams/postgres-listener';
import type { StreamPage, StreamStore } from '../../../src/storage/streams/stream-store';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { until } from '../../support/cli';
import { NEW_KEY, withBase64 } from '../../support/encryption';
import { PostgresServer, runSql } from '../../support/postgres-server';
import { allLines, testStreamStore } from './store-contract';

const START = { after: undefined };
const opened: StreamStore[] = [];
const addresses = { direct: '', pooled: '' };
let server: PostgresServer;

const sql = (text: string): ReturnType<typeof runSql> => runSql(addresses.direct, text);
const countSessions = async (condition: string): Promise<number> =>
  (await sql(`SELECT FROM pg_stat_activity WHERE ${condition}`)).length;
const LISTENS = "query LIKE 'LISTEN%' AND state = 'idle'";
const waitForListeners = (count: number): Promise<unknown> =>
  until(async () => (await countSessions(LISTENS)) === count);

function open(address = addresses.direct, keys = ''): StreamStore {
  const store = openStreams(openArtifacts({ CADRE_ARTIFACTS: address, CADRE_ENCRYPTION_KEYS: keys }), {});
  opened.push(store);
  return store;
}

function waitForLines(store: StreamStore, stream: string, after?: string): Promise<StreamPage> {
  return store.read(stream, { after, waitUntil: new AbortController().signal });
}

beforeAll(async () => {
  server = await PostgresServer.start();
  addresses.direct = await server.createDatabase();
  addresses.pooled = await server.startPgBouncer(addresses.direct);
}, 600_000);
afterEach(async () => {
  jest.restoreAllMocks();
  await Promise.all(opened.splice(0).map((store) => store.close()));
  await sql('DELETE FROM cadre_store.streams');
});
afterAll(() => server.close());

describe.each(['direct', 'pooled'] as const)('a stream over %s connections', (way) => {
  testStreamStore(() => open(addresses[way]));

  test('shows live readers the final order of concurrent writers', async () => {
    const store = open(addresses[way]);
    const follow = async (left: number, after?: string): Promise<string[]> => {
      const { lines, position } = await waitForLines(store, 'ab', after);
      return lines.length >= left ? [...lines] : [...lines, ...(await follow(left - lines.length, position))];
    };
    const following = follow(600);
    await Promise.all(
      ['a', 'b', 'c'].map(async (writer) => {
        const own = open(addresses[way]);
        for (let index = 0; index < 200; index += 1) await own.append('ab', [`${writer}\0${index}`]);
      }),
    );
    expect(await following).toEqual(await allLines(store));
  });

  test('keeps a line of 30 MB', async () => {
    const [store, line] = [open(addresses[way]), randomBytes(15_000_000).toString('hex')];
    for (const each of ['before', line, 'after']) await store.append('ab', [each]);
    const { lines, position } = await waitForLines(store, 'ab');
    expect(lines.map((each) => each === line || each.slice(0, 9))).toEqual(['before', true]);
    expect(await allLines(store, position)).toEqual(['after']);
  });

  test('serves 1,000 waiting readers with one query at a time', async () => {
    const database = openDatabase('CADRE_STREAMS', addresses[way]);
    const query = database.query.bind(database);
    const queries = { open: 0, most: 0, ended: 0 };
    jest.spyOn(database, 'query').mockImplementation((...args) => {
      queries.most = Math.max(queries.most, ++queries.open);
      return query(...args).finally(() => {
        queries.open -= 1;
        queries.ended += 1;
      });
    });
    const names = Array.from({ length: 1000 }, () => randomBytes(20).toString('hex'));
    const pages = Promise.all(names.map((name) => waitForLines(open(addresses[way]), name)));
    await until(() => queries.ended > 5);
    await waitForListeners(way === 'direct' ? 1 : 0);
    const writer = open(`${addresses[way]}?application_name=writer`);
    await Promise.all(names.map((name) => writer.append(name, [name])));
    expect((await pages).flatMap(({ lines }) => lines)).toEqual(names);
    expect(queries.most).toBe(1);
    await waitForListeners(0);
    expect(await runSql(addresses[way], 'SELECT pg_listening_channels()')).toEqual([]);
  });
});

test('a reader skips no line that commits late', async () => {
  const store = open();
  await store.append('ab', ['first']);
  await sql(`CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
    CREATE TRIGGER hold AFTER INSERT ON cadre_store.stream_pieces FOR EACH ROW WHEN (NEW.content = 'held') EXECUTE FUNCTION hold()`);
  const holder = openDatabase('CADRE_STREAMS', addresses.direct).makeClient();
  await holder.connect();
  await holder.query('SELECT pg_advisory_lock(1)');
  const appends: Promise<void>[] = [];
  for (const line of ['held', 'next']) {
    appends.push(open().append('ab', [line]));
    await until(async () => (await countSessions("wait_event_type = 'Lock'")) === appends.length);
  }
  const { lines, position } = await store.read('ab', START);
  await Promise.all([holder.end(), ...appends]);
  expect([lines, await allLines(store, position)]).toEqual([['first'], ['held', 'next']]);
});

test('concurrent appends share one transaction', async () => {
  const store = open();
  await Promise.all(['cd', 'ab', 'ef', 'ab'].map((stream, index) => store.append(stream, [`ä${index}`])));
  expect(await allLines(store)).toEqual(['ä1', 'ä3']);
  expect(await sql('SELECT DISTINCT xmin::text FROM cadre_store.stream_pieces')).toHaveLength(1);
});

test('a notification wakes a reader without the timer', async () => {
  jest.spyOn(globalThis, 'setInterval').mockImplementation(() => setTimeout(() => undefined, 0));
  const page = waitForLines(open(), 'ab');
  await waitForListeners(1);
  await open().append('ab', ['one']);
  expect((await page).lines).toEqual(['one']);
});

test('a reader gets its lines if LISTEN succeeds and delivers nothing', async () => {
  const listen = jest.spyOn(PostgresListener.prototype, 'listen').mockReturnValue(true);
  const page = waitForLines(open(), 'ab');
  await until(() => listen.mock.calls.length > 3);
  await open().append('ab', ['one']);
  expect((await page).lines).toEqual(['one']);
});

test('a removal leaves no piece, and a reader continues with later lines', async () => {
  const store = open();
  for (const stream of ['ab', 'ab', 'cd']) await store.append(stream, ['old']);
  const { position } = await store.read('ab', START);
  await store.remove?.('ab');
  expect(await sql('SELECT stream FROM cadre_store.stream_pieces')).toEqual([{ stream: 'cd' }]);
  await store.append('ab', ['new']);
  expect(await allLines(store, position)).toEqual(['new']);
});

test('a writer removes expired streams, and an append renews a stream for a day', async () => {
  const earlier = open();
  for (let index = 0; index < 50; index += 1) await earlier.append(`a${index}`, ['old']);
  await earlier.close();
  await sql("UPDATE cadre_store.streams SET expires_at = expires_at - interval '25 hours'");
  await open().append('a0', ['new']);
  await until(async () => (await sql('SELECT FROM cadre_store.stream_pieces')).length === 2);
  expect(
    await sql("SELECT name FROM cadre_store.streams WHERE expires_at > now() + interval '23:55'"),
  ).toEqual([{ name: 'a0' }]);
});

test('lines are encrypted, also in the database of CADRE_STREAMS', async () => {
  const store = openStreams(new MemoryArtifacts(), {
    CADRE_STREAMS: addresses.direct,
    CADRE_ENCRYPTION_KEYS: NEW_KEY,
  });
  opened.push(store);
  await store.append('ab', ['secret one']);
  await open(addresses.direct, NEW_KEY).append('ab', ['secret two']);
  expect((await waitForLines(store, 'ab')).lines).toEqual(['secret one', 'secret two']);
  const rows = await sql('SELECT content FROM cadre_store.stream_pieces');
  expect(withBase64(rows.map(({ content }) => String(content)).join('\n'))).not.toContain('secret');
  await expect(open().read('ab', START)).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
});

test('a waiting read rejects when the server crashes, and its position is valid after the restart', async () => {
  const store = open();
  await store.append('ab', ['old']);
  const { position } = await store.read('ab', START);
  const failure = waitForLines(store, 'ab', position).catch((error: unknown) => error);
  await waitForListeners(1);
  await server.crash();
  expect(await failure).toMatchObject({ type: 'ArtifactsUnavailable' });
  await server.restart();
  const page = waitForLines(store, 'ab', position);
  await waitForListeners(1);
  await store.append('ab', ['new']);
  expect((await page).lines).toEqual(['new']);
});
