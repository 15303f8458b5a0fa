import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasRedis, startRedis } from '../../../scripts/redis-server';
import { readOutput } from '../../../src/client/streams/output-reader';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { type ArtifactStore, FileArtifactStore } from '../../../src/storage/artifact-store';
import type { Environment } from '../../../src/storage/folders';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { RedisStreamStore } from '../../../src/storage/streams/redis-stream-store';
import { streamName } from '../../../src/storage/streams/stream-name';
import type { StreamStore } from '../../../src/storage/streams/stream-store';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { NEW_KEY, OLD_KEY, WRONG_KEY, storedText, withBase64 } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const START = { after: undefined };
const opened: StreamStore[] = [];
afterEach(() => Promise.all(opened.splice(0).map((store) => store.close())));

function open(artifacts: ArtifactStore, keys: string, environment: Environment = {}): StreamStore {
  const store = openStreams(artifacts, { ...environment, CADRE_ENCRYPTION_KEYS: keys });
  opened.push(store);
  return store;
}

/** Writes clear lines and lines with two keys. Returns the marked words in `stored`, which has all bytes of the store. */
async function wordsAfterWrites(
  withKeys: (keys: string) => StreamStore,
  stored: () => Promise<string> | string,
): Promise<string[]> {
  const both = `${NEW_KEY},${OLD_KEY}`;
  await withKeys('').append('a1', ['clear line']);
  await withKeys(OLD_KEY).append('a1', ['secret one', 'secret zwölf 🙂']);
  const { position } = await withKeys(both).read('a1', START);
  await withKeys(both).append('a1', ['secret three']);
  expect((await withKeys(both).read('a1', START)).lines).toEqual([
    'clear line',
    'secret one',
    'secret zwölf 🙂',
    'secret three',
  ]);
  expect((await withKeys(NEW_KEY).read('a1', { after: position })).lines).toEqual(['secret three']);
  for (const keys of ['', WRONG_KEY])
    await expect(withKeys(keys).read('a1', START)).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
  return [...new Set((await stored()).match(/clear line|secret \w+/g))];
}

test('a stream in a folder is encrypted', async () => {
  const found = await wordsAfterWrites(
    (keys) => open(new FileArtifactStore(folder.path), keys),
    () => storedText(folder.path),
  );
  expect(found).toEqual(['clear line']);
});

test('a stream in records is encrypted', async () => {
  const artifacts = new MemoryArtifacts();
  const found = await wordsAfterWrites(
    (keys) => open(artifacts, keys),
    () => Buffer.concat([...artifacts.contents.values()]).toString(),
  );
  expect(found).toEqual(['clear line']);
});

(hasRedis() || process.env['CI'] ? describe : describe.skip)('with a real Redis server', () => {
  test('a stream in Redis is encrypted', async () => {
    const redis = await startRedis({ password: 'password' });
    const plain = new RedisStreamStore(redis.url);
    opened.push(plain);
    try {
      const found = await wordsAfterWrites(
        (keys) => open(new MemoryArtifacts(), keys, { CADRE_STREAMS: redis.url }),
        async () => withBase64((await plain.read('a1', START)).lines.join('\n')),
      );
      expect(found).toEqual(['clear line']);
    } finally {
      await Promise.all(opened.splice(0).map((store) => store.close()));
      await redis.kill();
    }
  }, 300_000);
});

test('a line that a crash has cut off is skipped', async () => {
  const store = open(new FileArtifactStore(folder.path), OLD_KEY);
  await store.append('a1', ['one']);
  appendFileSync(join(folder.path, 'streams', 'a1'), '\n~AENBRFJFAQ');
  await store.append('a1', ['two']);
  expect((await store.read('a1', START)).lines).toEqual(['one', 'two']);
});

test.each([true, false])('a reader without the key fails instead of waiting (follow: %s)', async (follow) => {
  await open(new FileArtifactStore(folder.path), OLD_KEY).append(streamName('default', 'task'), ['{}']);
  async function* events(signal: AbortSignal): AsyncGenerator<LoggedTaskEvent> {
    await once(signal, 'abort');
    yield* [];
  }
  const artifacts = openArtifacts({ CADRE_ARTIFACTS: folder.path });
  const items = readOutput(
    { namespace: 'default', id: 'task', artifacts, events },
    { follow, tolerant: true },
  );
  await expect(items.next()).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
});
