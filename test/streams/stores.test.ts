import { appendFile, readdir, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { openStreams } from '../../src/storage/streams/open-streams';
import { STREAM_LIFETIME, type StreamStore } from '../../src/storage/streams/stream-store';
import { S3Server } from '../support/s3-server';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
let server: S3Server;
beforeAll(async () => {
  server = await S3Server.start();
});
beforeEach(() => server.objects.clear());
afterAll(() => server.close());

const inFolder = (): StreamStore => openStreams(new FileArtifactStore(folder.path), {});
const inBucket = (): StreamStore => openStreams(openArtifacts(server.environment()), {});

async function allLines(store: StreamStore, after?: string): Promise<string[]> {
  const { lines, position } = await store.read('ab', { after });
  return lines.length === 0 ? [] : [...lines, ...(await allLines(store, position))];
}

describe.each([
  ['a folder', inFolder],
  ['a bucket', inBucket],
])('a stream in %s', (_where, open) => {
  test('has the lines of concurrent writers once, each in its order', async () => {
    const linesOf = (writer: string): string[] =>
      Array.from({ length: 8 }, (_, index) => `${writer} ä${index}`);
    const [shared, other] = [open(), open()];
    const writers = Object.entries({ a: shared, b: shared, c: other });
    await Promise.all(
      writers.map(async ([writer, store]) => {
        for (const line of linesOf(writer)) await store.append('ab', [line]);
      }),
    );
    const lines = await allLines(open());
    for (const [writer] of writers)
      expect(lines.filter((line) => line.startsWith(writer))).toEqual(linesOf(writer));
    await open().append('ab', ['late']);
    expect(await allLines(open())).toEqual([...lines, 'late']);
    await Promise.all([shared.close(), other.close()]);
  });

  test('wakes a waiting reader, and ends its wait with the signal', async () => {
    const [store, stop] = [open(), new AbortController()];
    await store.append('ab', ['one']);
    const { position } = await store.read('ab', { after: undefined });
    const waiting = store.read('ab', { after: position, waitUntil: stop.signal });
    await store.append('ab', ['two']);
    const page = await waiting;
    expect([...page.lines, ...(await allLines(store, page.position))]).toEqual(['two']);
    const aborted = store.read('cd', { after: undefined, waitUntil: stop.signal });
    stop.abort();
    expect((await aborted).lines).toEqual([]);
    await store.close();
  });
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
