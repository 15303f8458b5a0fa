// Runs the tests of all artifact stores and ledgers on a real PostgreSQL, and searches its rows for plain text.
import { randomUUID } from 'node:crypto';
import { Client } from 'pg';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { openStreams } from '../../src/storage/streams/open-streams';
import { PostgresListener } from '../../src/storage/streams/postgres-listener';
import type { StreamStore } from '../../src/storage/streams/stream-store';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { artifactStoreLaws } from '../support/artifact-store-laws';
import { until } from '../support/cli';
import { readDatabaseText } from '../support/database-text';
import { NEW_KEY, OLD_KEY } from '../support/encryption';
import { ledgerLaws } from '../support/ledger-laws';
import { HAS_POSTGRES, PostgresServer } from '../support/postgres-server';
import { TemporaryFolder } from '../support/temporary-folder';
import type { Environment } from '../../src/storage/folders';

type Write = (url: string, keys: Environment, text: string) => Promise<unknown>;

async function appendLine(store: StreamStore, line: string): Promise<void> {
  await store.append('ab', [line]);
  await store.close();
}

(HAS_POSTGRES ? describe : describe.skip)('in PostgreSQL,', () => {
  const folder = TemporaryFolder.ofEachTest();
  let server: PostgresServer;
  let address: string;
  let stores = 0;

  beforeAll(async () => {
    server = await PostgresServer.start();
    // Each of the hundreds of stores has its own pool, and they would use up the server's connections.
    address = `${await server.createDatabase()}?options=-c%20idle_session_timeout%3D300`;
  }, 600_000);
  afterAll(() => server.close());

  test.each<[string, Write]>([
    [
      'an artifact',
      (url, keys, text) => openArtifacts({ ...keys, CADRE_ARTIFACTS: url }).put(Buffer.from(text)),
    ],
    [
      'a record',
      (url, keys, text) =>
        openArtifacts({ ...keys, CADRE_ARTIFACTS: url }).record(`notes/${randomUUID()}`, Buffer.from(text)),
    ],
    [
      'live output',
      (url, keys, text) =>
        appendLine(openStreams(openArtifacts({ ...keys, CADRE_ARTIFACTS: url }), keys), text),
    ],
    [
      'live output in CADRE_STREAMS',
      (url, keys, text) =>
        appendLine(openStreams(new MemoryArtifacts(), { ...keys, CADRE_STREAMS: url }), text),
    ],
  ])('%s is readable in the rows only if it was written without a key', async (_name, write) => {
    const url = await server.createDatabase();
    await write(url, {}, 'a text that is public');
    await write(url, { CADRE_ENCRYPTION_KEYS: NEW_KEY }, 'a text that is secret');
    const rows = await readDatabaseText(url);
    expect(rows).toContain('is public');
    expect(rows).not.toContain('is secret');
  });

  describe('a reader of live output', () => {
    const waitUntil = new AbortController().signal;
    const open = async (): Promise<StreamStore> =>
      openStreams(new MemoryArtifacts(), { CADRE_STREAMS: await server.createDatabase() });
    afterEach(() => jest.restoreAllMocks());

    test('makes one query per append, and misses no append between two reads', async () => {
      const store = await open();
      // Without the timers, only notifications wake the reader.
      jest.spyOn(globalThis, 'setInterval').mockImplementation(() => setTimeout(() => undefined, 0));
      const listen = jest.spyOn(PostgresListener.prototype, 'listen');
      const stop = new AbortController();
      const first = store.read('ab', { after: undefined, waitUntil: stop.signal });
      const listener = listen.mock.contexts[0] as PostgresListener;
      await until(() => listener.listen('cadre_store_stream_ab'));
      stop.abort();
      let { position } = await first;
      const statements = jest.spyOn(Client.prototype, 'query');
      for (let index = 0; index < 20; index += 1) {
        if (index % 4 === 3) await store.append('ab', [`${index}`]);
        const reading = store.read('ab', { after: position, waitUntil });
        if (index % 4 !== 3) await store.append('ab', [`${index}`]);
        const page = await reading;
        expect(page.lines).toEqual([`${index}`]);
        ({ position } = page);
      }
      const reads = statements.mock.calls.filter(([sql]) => /FROM \S+stream_pieces/.test(sql));
      expect(reads.length).toBeLessThanOrEqual(22);
      await store.close();
    });

    test('gets many lines and large ones in order, alone and next to another reader', async () => {
      const store = await open();
      const lines = [...Array.from({ length: 20 }, (_, index) => `${index}`), 'x'.repeat(70_000), 'last'];
      for (const line of lines) await Promise.all(['ab', 'cd'].map((name) => store.append(name, [line])));
      const read = async (name: string, after?: string): Promise<string[]> => {
        const page = await store.read(name, { after, waitUntil });
        return [...page.lines, ...(page.lines.includes('last') ? [] : await read(name, page.position))];
      };
      expect([await read('ab'), ...(await Promise.all([read('ab'), read('cd')]))]).toEqual([
        lines,
        lines,
        lines,
      ]);
      await store.close();
    });
  });

  describe('concurrent calls', () => {
    const names = Array.from({ length: 80 }, (_, index) => `notes/${index}`);
    const open = (schema: string, name = 'first') =>
      openArtifacts({ CADRE_ARTIFACTS: `${address}&cadre_schema=${schema}&application_name=${name}` });
    afterEach(() => jest.restoreAllMocks());

    test('share one statement for their writes and one for their reads', async () => {
      const store = open('shared');
      await store.recall('none');
      const statements = jest.spyOn(Client.prototype, 'query');
      await Promise.all(names.map((name) => store.record(name, Buffer.from(name))));
      const found = await Promise.all([...names, 'none'].map((name) => store.recall(name)));
      expect(found.map((content) => content?.toString())).toEqual([...names, undefined]);
      expect(statements).toHaveBeenCalledTimes(2);
    });

    test('agree on the first write, in one process and in two that write in opposite orders', async () => {
      const [first, second] = [open('raced'), open('raced', 'second')];
      await first.recall('none');
      await second.recall('none');
      const write = (store: typeof first, text: string, order: string[]) =>
        Promise.all(order.map(async (name) => String(await store.record(name, Buffer.from(text)))));
      const [a, b, c] = await Promise.all([
        write(first, 'a', names),
        write(first, 'b', names),
        write(second, 'c', names.toReversed()),
      ]);
      const stored = await Promise.all(names.map(async (name) => String(await first.recall(name))));
      expect([a, b, c.toReversed()]).toEqual([stored, stored, stored]);
    });

    test('get their own bytes, whatever the size of the others', async () => {
      const store = open('sizes');
      const contents = [0, 1, 200_000, 5_000_000].map((length) => Buffer.alloc(length, 7));
      await Promise.all(contents.map((content) => store.record(`of/${content.length}`, content)));
      const found = await Promise.all([1, 0, 1, 200_000, 5_000_000].map((one) => store.recall(`of/${one}`)));
      found.shift()?.fill(0);
      expect(found.map((one, index) => one && contents[index]?.equals(one))).toEqual([
        true,
        true,
        true,
        true,
      ]);
    });
  });

  const KEYS: [name: string, first: string, second: string][] = [
    ['without a key,', '', ''],
    ['during a rotation of keys,', `${OLD_KEY},${NEW_KEY}`, `${NEW_KEY},${OLD_KEY}`],
  ];

  describe.each(KEYS)('%s', (_name, firstKeys, secondKeys) => {
    /** Returns two clients of a new store. Their addresses differ, so they share no connection. */
    function openTwice<Store>(open: (environment: Environment) => Store): [Store, Store] {
      stores += 1;
      const openAs = (name: string, keys: string): Store =>
        open({
          CADRE_ARTIFACTS: `${address}&cadre_schema=store_${stores}&application_name=${name}`,
          CADRE_DATA: folder.path,
          CADRE_ENCRYPTION_KEYS: keys,
        });
      return [openAs('first', firstKeys), openAs('second', secondKeys)];
    }

    describe('artifacts:', () => {
      artifactStoreLaws(() => openTwice(openArtifacts));
    });

    describe('the ledger', () => {
      ledgerLaws(() => openTwice(openLedger));
    });
  });
});
