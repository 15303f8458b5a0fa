// A lifecycle rule removes each record of a stream by its own age, late and in any order.
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openStreams } from '../../../src/storage/streams/open-streams';
import type { StreamStore } from '../../../src/storage/streams/stream-store';
import { until } from '../../support/cli';
import { S3Server } from '../../support/s3-server';

const MINUTE = 60_000;
const TWO_DAYS = 48 * 60 * MINUTE;
let server: S3Server;

beforeAll(async () => {
  server = await S3Server.start();
});
beforeEach(() => {
  server.objects.clear();
  // Only the date is simulated.
  jest.useFakeTimers({
    doNotFake: [
      'setTimeout',
      'clearTimeout',
      'setInterval',
      'clearInterval',
      'setImmediate',
      'clearImmediate',
      'nextTick',
      'queueMicrotask',
      'performance',
      'hrtime',
    ],
  });
});
afterEach(() => jest.useRealTimers());
afterAll(() => server.close());

const open = (): StreamStore => openStreams(openArtifacts(server.environment()), {});
const pass = (time: number): void => jest.setSystemTime(Date.now() + time);
const keyOf = (number: number): string => `cadre/streams/ab/${String(number).padStart(6, '0')}`;

function expire(...numbers: number[]): void {
  for (const number of numbers) expect(server.objects.delete(keyOf(number))).toBe(true);
}

async function write(store: StreamStore, ...lines: string[]): Promise<void> {
  for (const line of lines) await store.append('ab', [line]);
}

/** Returns the requests that `work` makes. */
async function requestsOf(work: () => Promise<unknown>): Promise<string[]> {
  const before = server.received.length;
  await work();
  return server.received
    .slice(before)
    .map(({ method, path }) => (path.includes('list-type') ? 'LIST' : method));
}

class Reader {
  private readonly store = open();
  private after: string | undefined;

  /** Returns the lines since the last call. */
  async rest(): Promise<string[]> {
    const lines = await this.page();
    return lines.length === 0 ? [] : [...lines, ...(await this.rest())];
  }

  async page(waitUntil?: AbortSignal): Promise<readonly string[]> {
    const page = await this.store.read('ab', { after: this.after, ...(waitUntil && { waitUntil }) });
    this.after = page.position;
    return page.lines;
  }
}

test.each([[[]], [[1]], [[2]], [[3]], [[1, 2]], [[1, 3]], [[2, 3]], [[1, 2, 3]]])(
  'after records %j of three have expired, earlier and new readers get the lines of earlier and new writers in order',
  async (expired: number[]) => {
    for (const newWriterFirst of [true, false]) {
      server.objects.clear();
      const [writer, reader, old] = [open(), new Reader(), ['1', '2', '3']];
      await write(writer, ...old);
      expect(await reader.rest()).toEqual(old);
      pass(TWO_DAYS);
      expire(...expired);
      const [first, second] = newWriterFirst ? [open(), writer] : [writer, open()];
      await write(first, 'a', 'b');
      await write(second, 'c', 'd');
      expect(await reader.rest()).toEqual(['a', 'b', 'c', 'd']);
      const left = old.filter((line) => !expired.includes(Number(line)));
      expect(await new Reader().rest()).toEqual([...left, 'a', 'b', 'c', 'd']);
    }
  },
);

test('a waiting reader gets the lines that are written after the whole stream has expired', async () => {
  const reader = new Reader();
  await write(open(), '1', '2');
  await reader.rest();
  const waiting = reader.page(new AbortController().signal);
  expire(1, 2);
  const before = server.received.length;
  pass(TWO_DAYS);
  await until(() =>
    server.received.slice(before).some(({ path, status }) => path.includes('list-type') && status === 200),
  );
  await write(open(), 'a');
  expect(await waiting).toEqual(['a']);
});

test('a reader skips no line if the stream expires and grows again between two listings', async () => {
  await write(open(), '1', '2');
  pass(TWO_DAYS);
  const reader = new Reader();
  expect(await reader.rest()).toEqual(['1', '2']);
  expire(1, 2);
  await write(open(), 'a', 'b', 'c');
  expect(await reader.rest()).toEqual(['a', 'b', 'c']);
});

test('a long stream of an earlier release is read with one listing, although its start has expired', async () => {
  const lines = Array.from({ length: 150 }, (_, index) => String(index + 40));
  for (const line of lines) {
    server.objects.set(keyOf(Number(line)), Buffer.from(line));
    server.writtenAt.set(keyOf(Number(line)), Date.now() - TWO_DAYS);
  }
  const requests = await requestsOf(async () => expect(await new Reader().rest()).toEqual(lines));
  expect(requests).toEqual(['LIST', ...lines.map(() => 'GET'), 'GET']);
});

test('a writer lists once, and a poll makes one request however old the stream is', async () => {
  const reader = new Reader();
  const poll = (): Promise<string[]> => requestsOf(() => reader.page(AbortSignal.abort()));
  expect(await requestsOf(() => reader.page())).toEqual(['LIST']);
  expect(await poll()).toEqual(['GET']);
  const writer = open();
  await write(writer, '1');
  expect(await requestsOf(() => write(writer, '2'))).toEqual(['PUT']);
  await reader.rest();
  pass(60 * MINUTE);
  expect(await poll()).toEqual(['GET']);
  pass(TWO_DAYS);
  const polls: string[][] = [];
  for (let minute = 0; minute < 6; minute += 1, pass(MINUTE)) polls.push(await poll());
  expect(polls).toEqual([['LIST'], ['GET'], ['GET'], ['GET'], ['GET'], ['LIST']]);
});

test('a read reports the end of the stream, and a waiting read does not repeat its requests', async () => {
  const store = open();
  const { position: after } = await store.read('ab', { after: undefined });
  await write(open(), '1', '2');
  const requests = await requestsOf(async () => {
    const waiting = store.read('ab', { after, waitUntil: new AbortController().signal });
    expect(await store.read('ab', { after })).toMatchObject({ lines: ['1', '2'], isLast: true });
    expect(await waiting).toEqual({ lines: [], position: after });
  });
  expect(requests).toEqual(['GET', 'GET', 'GET']);
});
