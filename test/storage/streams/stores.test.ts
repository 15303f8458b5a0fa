import { appendFile, readdir, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { STREAM_LIFETIME, type StreamStore } from '../../../src/storage/streams/stream-store';
import { S3Server } from '../../support/s3-server';
import { TemporaryFolder } from '../../support/temporary-folder';
import { allLines, testStreamStore } from './store-contract';

const folder = TemporaryFolder.ofEachTest();
let server: S3Server;
beforeAll(async () => {
  server = await S3Server.start();
});
beforeEach(() => server.objects.clear());
afterAll(() => server.close());

const inFolder = (): StreamStore => openStreams(new FileArtifactStore(folder.path), {});
const inBucket = (): StreamStore => openStreams(openArtifacts(server.environment()), {});

describe.each([
  ['a folder', inFolder],
  ['a bucket', inBucket],
])('a stream in %s', (_where, open) => {
  testStreamStore(open);
});

test('a line that a crash has cut off does not damage the next one', async () => {
  const store = inFolder();
  await store.append('ab', ['one']);
  await appendFile(join(folder.path, 'streams', 'ab'), 'tw');
  expect(await allLines(store)).toEqual(['one']);
  await store.append('ab', ['three']);
  expect(await allLines(store)).toEqual(['one', 'tw', 'three']);
  await store.close();
});

test('a reader that keeps its file open gets each line, also after the file was replaced', async () => {
  const [store, { signal }] = [inFolder(), new AbortController()];
  let after: string | undefined;
  const next = async (): Promise<readonly string[]> => {
    const { lines, position } = await store.read('ab', { after, waitUntil: signal });
    after = position;
    return lines.length > 0 ? lines : next();
  };
  for (const line of ['one', 'two', 'three']) {
    const [read] = await Promise.all([next(), store.append('ab', [line])]);
    expect(read).toEqual([line]);
  }
  expect((await store.read('ab', { after: undefined, waitUntil: signal })).lines).toHaveLength(3);
  await store.remove?.('ab');
  await store.append('ab', ['new']);
  expect(await next()).toEqual(['new']);
  await store.close();
});

test('a writer removes expired streams from its folder', async () => {
  const [earlier, later] = [inFolder(), inFolder()];
  for (const stream of ['aa', 'bb']) await earlier.append(stream, ['one']);
  await earlier.close();
  const then = new Date(Date.now() - STREAM_LIFETIME - 60_000);
  await utimes(join(folder.path, 'streams', 'aa'), then, then);
  await later.append('cc', ['one']);
  await later.close();
  expect(await readdir(join(folder.path, 'streams'))).toEqual(['bb', 'cc']);
});
