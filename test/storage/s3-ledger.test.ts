// Tests the ledger in a bucket, with a server on loopback that supports conditional writes and checks each
// signature.
import { randomUUID } from 'node:crypto';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { FileLedger } from '../../src/storage/ledger/file-ledger';
import { S3Ledger } from '../../src/storage/s3/s3-ledger';
import { EFFECT, intent, ledgerLaws } from '../support/ledger-laws';
import { S3Server, S3_CREDENTIALS, S3_REGION } from '../support/s3-server';
import { TemporaryFolder } from '../support/temporary-folder';

let server: S3Server;
const folder = new TemporaryFolder();

beforeAll(async () => {
  server = await S3Server.start();
});
beforeEach(() => {
  server.mishaps.length = 0;
  server.received.length = 0;
});
afterAll(async () => {
  await server.close();
  folder.remove();
});

/** Returns a client of the ledger in the folder `prefix` of the bucket. */
function open(prefix: string, patience = 2000): S3Ledger {
  const { endpoint } = server;
  const credentials = S3_CREDENTIALS;
  return new S3Ledger({ bucket: 'artifacts', prefix, endpoint, region: S3_REGION, credentials, patience });
}

const statuses = (): number[] => server.received.map(({ status }) => status);

describe('a ledger in a bucket', () => {
  ledgerLaws(() => {
    const prefix = randomUUID();
    return [open(prefix), open(prefix)];
  });
});

test('an effect needs one read and two writes', async () => {
  const ledger = open('few');
  await ledger.begin(EFFECT, intent('a'));
  await ledger.settle(EFFECT, { value: 1 });
  expect(server.received.map(({ method, status }) => [method, status])).toEqual([
    ['GET', 404],
    ['PUT', 200],
    ['PUT', 200],
  ]);
});

test('a write without an answer is found again', async () => {
  const ledger = open('lost');
  const lost = { kind: 'cut', done: true } as const;
  server.mishaps.push({ kind: 'cut', done: false }, lost);
  expect(await ledger.begin(EFFECT, intent('a'))).toEqual({ kind: 'fresh' });
  server.mishaps.push(lost);
  expect(await ledger.settle(EFFECT, { value: 1 })).toEqual({ outcome: { value: 1 }, undone: false });
  expect(await open('lost').begin(EFFECT, intent('b'))).toEqual({ kind: 'done', outcome: { value: 1 } });
});

test('an error of the server fails the operation, which can be repeated', async () => {
  const ledger = open('refused', 0);
  server.mishaps.push({ kind: 'refuse', status: 503, code: 'SlowDown' });
  await expect(ledger.begin(EFFECT, intent('a'))).rejects.toMatchObject({
    type: 'LedgerUnavailable',
    retryable: true,
    message: expect.stringContaining('503 SlowDown') as string,
  });
  expect(await ledger.begin(EFFECT, intent('a'))).toEqual({ kind: 'fresh' });
  expect(statuses()).toEqual([503, 404, 200]);
});

describe('after a restore has removed an object,', () => {
  const MAIL = { ...EFFECT, name: 'later mail' };

  test.each<[string, (writer: S3Ledger, prefix: string) => Promise<S3Ledger>]>([
    ['written it', (writer) => Promise.resolve(writer)],
    [
      'only read it',
      async (_writer, prefix) => {
        const reader = open(prefix);
        await reader.begin(EFFECT, intent('b'));
        return reader;
      },
    ],
    [
      'failed to write since',
      async (writer) => {
        server.mishaps.push({ kind: 'refuse', status: 503, code: 'SlowDown' });
        await expect(writer.begin(MAIL, intent('b'))).rejects.toMatchObject({ type: 'LedgerUnavailable' });
        return writer;
      },
    ],
  ])('the next effect restores an outcome if its process has %s', async (_title, prepare) => {
    const prefix = randomUUID();
    const writer = open(prefix, 0);
    await writer.begin(EFFECT, intent('a'));
    await writer.settle(EFFECT, { value: 1 });
    const ledger = await prepare(writer, prefix);
    for (const key of server.objects.keys()) if (key.startsWith(prefix)) server.objects.delete(key);
    expect(await ledger.begin(MAIL, intent('b'))).toEqual({ kind: 'fresh' });
    expect(await open(prefix).begin(EFFECT, intent('c'))).toEqual({ kind: 'done', outcome: { value: 1 } });
  });
});

test('an object of a later version is not replaced', async () => {
  const ledger = open('later');
  await ledger.tombstone('a');
  const key = [...server.objects.keys()].find((name) => name.startsWith('later/')) ?? '';
  server.objects.set(key, Buffer.from(JSON.stringify({ version: 2, action: 'a' })));
  await expect(open('later').tombstone('a')).rejects.toMatchObject({ type: 'LedgerUnavailable' });
  expect(JSON.parse(String(server.objects.get(key)))).toMatchObject({ version: 2 });
});

describe('CADRE_LEDGER', () => {
  const environment = (): Record<string, string> => ({
    ...server.environment('shared'),
    CADRE_DATA: folder.path,
  });

  test('is a file by default, and the bucket of the artifacts if they are in one', () => {
    expect(openLedger({ CADRE_DATA: folder.path })).toBeInstanceOf(FileLedger);
    expect(openLedger(environment())).toMatchObject({
      location: expect.stringMatching(/^s3:\/\/artifacts\/shared at /) as string,
    });
    expect(openLedger({ ...environment(), CADRE_LEDGER: '/a/file' })).toMatchObject({ path: '/a/file' });
    const { CADRE_ARTIFACTS: bucket = '', ...credentials } = environment();
    expect(openLedger({ ...credentials, CADRE_LEDGER: bucket })).toBeInstanceOf(S3Ledger);
  });

  test('includes the contents of an earlier file', async () => {
    const file = new FileLedger(`${folder.path}/ledger.db`);
    const begun = { ...EFFECT, name: 'begun' };
    await file.begin(EFFECT, intent('a'));
    await file.settle(EFFECT, { value: 1 });
    await file.begin(begun, intent('b', 3));
    await file.tombstone('undone');
    await file.close();
    const ledger = openLedger(environment());
    expect(await ledger.isTombstoned('undone')).toBe(true);
    expect(await ledger.begin(begun, intent('c'))).toEqual({ kind: 'unknown', intent: intent('b', 3) });
    expect(await ledger.begin(EFFECT, intent('c'))).toEqual({ kind: 'done', outcome: { value: 1 } });
    await ledger.begin({ ...EFFECT, name: 'new' }, intent('d'));
    // The object of the action now contains all its effects, for workers without the file.
    const elsewhere = openLedger({ ...environment(), CADRE_DATA: `${folder.path}/none` });
    expect(await elsewhere.begin(EFFECT, intent('c'))).toEqual({ kind: 'done', outcome: { value: 1 } });
    const { CADRE_ARTIFACTS: bucket = '' } = environment();
    const named = openLedger({ ...environment(), CADRE_LEDGER: bucket.replace('shared', 'named') });
    expect(await named.isTombstoned('undone')).toBe(true);
  });
});
