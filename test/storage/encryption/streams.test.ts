import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasRedis, startRedis } from '../../../scripts/redis-server';
import { readOutput } from '../../../src/client/streams/output-reader';
import type { LoggedTaskEvent } from '../../../src/core/task/projection';
import { type ArtifactStore, FileArtifactStore } from '../../../src/storage/artifact-store';
import type { Environment } from '../../../src/storage/folders';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { RedisStreamStore } from '../../../src/storage/streams/redis-stream-store';
import { streamName } from '../../../src/storage/streams/stream-name';
import type { StreamStore } from '../../../src/storage/streams/stream-store';
import { MemoryArtifacts } from '../../simulation/faults/memory-artifacts';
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

/** Writes clear lines and lines with two keys. `stored` returns all bytes of the store. */
async function expectEncrypted(
  withKeys: (keys: string) => StreamStore,
  stored: () => Promise<string> | string,
): Promise<void> {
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
  expect(await stored()).toContain('clear line');
  expect(await stored()).not.toContain('secret ');
  for (const keys of ['', WRONG_KEY])
    await expect(withKeys(keys).read('a1', START)).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
}

test('a stream in a folder is encrypted', async () => {
  await expectEncrypted(
    (keys) => open(new FileArtifactStore(folder.path), keys),
    () => storedText(folder.path),
  );
});

test('a stream in records is encrypted', async () => {
  const artifacts = new MemoryArtifacts();
  await expectEncrypted(
    (keys) => open(artifacts, keys),
    () => Buffer.concat([...artifacts.contents.values()]).toString(),
  );
});

(hasRedis() || process.env['CI'] ? test : test.skip)(
  'a stream in Redis is encrypted',
  async () => {
    const redis = await startRedis({ password: 'password' });
    const plain = new RedisStreamStore(redis.url);
    opened.push(plain);
    try {
      await expectEncrypted(
        (keys) => open(new MemoryArtifacts(), keys, { CADRE_STREAMS: redis.url }),
        async () => withBase64((await plain.read('a1', START)).lines.join('\n')),
      );
    } finally {
      await Promise.all(opened.splice(0).map((store) => store.close()));
      await redis.kill();
    }
  },
  300_000,
);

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
