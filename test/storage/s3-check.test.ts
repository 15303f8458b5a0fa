import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { StartingBucketCheck, type UncheckedBucket, checkBuckets } from '../../src/storage/s3/s3-check';
import { type Mishap, S3Server } from '../support/s3-server';

let s3: S3Server;

beforeEach(async () => {
  s3 = await S3Server.start();
});
afterEach(() => s3.close());

function check(more: Readonly<Record<string, string>> = {}): Promise<UncheckedBucket[]> {
  const environment = { ...s3.environment(), ...more };
  return checkBuckets({ artifacts: openArtifacts(environment), ledger: openLedger(environment) });
}

test('concurrent checks pass with five requests each and leave one object', async () => {
  expect(await Promise.all([check(), check(), check()])).toEqual([[], [], []]);
  expect(s3.received).toHaveLength(15);
  expect([...s3.objects.keys()]).toEqual(['cadre/doctor/record']);
});

test('concurrent checks pass if each write has a new ETag', async () => {
  s3.hasKmsKey = true;
  expect(await Promise.all([check(), check(), check()])).toEqual([[], [], []]);
});

test.each([
  ['If-Match', 412, 'if-match'],
  ['If-Match', 501, 'if-match'],
  ['If-None-Match', 412, 'if-none-match'],
  ['If-None-Match', 501, 'if-none-match'],
] as const)('a bucket that answers a correct %s with %d is refused', async (name, status, header) => {
  s3.refused = { header, status };
  await expect(check()).rejects.toMatchObject({
    type: 'ConfigInvalid',
    message: expect.stringContaining(`refuses writes with a correct ${name} header`) as string,
  });
});

test('a bucket without If-Match can hold the artifacts if the ledger is elsewhere', async () => {
  s3.refused = { header: 'if-match', status: 412 };
  expect(await check({ CADRE_LEDGER: '/a/file' })).toEqual([]);
});

test('a bucket that ignores the conditions that its store needs is refused', async () => {
  s3.conditions = false;
  await expect(check({ CADRE_LEDGER: '/a/file' })).rejects.toThrow(
    /^s3:\/\/artifacts\/cadre .* ignores If-None-Match on/,
  );
  const CADRE_LEDGER = s3.environment('ledger')['CADRE_ARTIFACTS'] ?? '';
  await expect(check({ CADRE_ARTIFACTS: '/a/folder', CADRE_LEDGER })).rejects.toThrow(
    /^s3:\/\/artifacts\/ledger .* ignores If-None-Match and If-Match on/,
  );
});

describe("a starting worker's check", () => {
  const log = { warn: jest.fn(), error: jest.fn() };
  const FAILURE: Mishap = { kind: 'refuse', status: 400, code: 'BadRequest' };

  async function start(): Promise<StartingBucketCheck> {
    const environment = s3.environment();
    const stores = { artifacts: openArtifacts(environment), ledger: openLedger(environment) };
    const starting = new StartingBucketCheck(stores, log);
    await starting.run();
    return starting;
  }

  afterEach(() => jest.clearAllMocks());

  test('is repeated until the bucket answers, and logs its wait', async () => {
    s3.mishaps.push(FAILURE, FAILURE);
    const starting = await start();
    expect(starting.hasPassed).toBe(false);
    await starting.finish(new AbortController().signal);
    expect(starting.hasPassed).toBe(true);
    expect(log.error.mock.calls).toEqual([[expect.stringContaining('BadRequest')]]);
    expect(log.warn).not.toHaveBeenCalled();
  });

  test('only warns if a policy forbids it', async () => {
    s3.isAllowed = () => false;
    expect((await start()).hasPassed).toBe(true);
    expect(log.warn.mock.calls).toEqual([[expect.stringContaining('Conditional writes are not checked')]]);
  });
});

test.each<[string, Mishap[]]>([
  ['the body', []],
  [
    'a header',
    [
      {
        kind: 'refuse',
        status: 301,
        code: 'PermanentRedirect',
        headers: { 'x-amz-bucket-region': 'eu-central-1' },
      },
    ],
  ],
  [
    'a redirect',
    [{ kind: 'redirect', location: 'http://127.0.0.1/artifacts.s3-eu-central-1.amazonaws.com' }],
  ],
])('the region of the bucket is read from %s', async (_source, mishaps) => {
  s3.mishaps.push(...mishaps);
  const [problem] = await check({ CADRE_ARTIFACTS: `s3://artifacts?endpoint=${s3.endpoint}` });
  expect(problem?.message).toContain('is in the region eu-central-1, not us-east-1: set region=eu-central-1');
});
