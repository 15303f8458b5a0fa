import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { type BucketProblem, checkBuckets } from '../../src/storage/s3/s3-check';
import { type Mishap, S3Server } from '../support/s3-server';

let s3: S3Server;

beforeEach(async () => {
  s3 = await S3Server.start();
});
afterEach(() => s3.close());

function check(more: Readonly<Record<string, string>> = {}): Promise<BucketProblem[]> {
  const environment = { ...s3.environment(), ...more };
  return checkBuckets({ artifacts: openArtifacts(environment), ledger: openLedger(environment) });
}

test('concurrent checks pass with three requests each and leave one object', async () => {
  expect(await Promise.all([check(), check(), check()])).toEqual([[], [], []]);
  expect(s3.received).toHaveLength(9);
  expect([...s3.objects.keys()]).toEqual(['cadre/doctor/record']);
});

test('each location is checked for the conditions that its store needs', async () => {
  s3.conditions = false;
  const problems = await check({ CADRE_LEDGER: s3.environment('ledger')['CADRE_ARTIFACTS'] ?? '' });
  expect(problems.map(({ kind, message }) => `${kind} ${message}`)).toEqual([
    expect.stringMatching(/^unsafe s3:\/\/artifacts\/cadre .* ignores If-None-Match on/),
    expect.stringMatching(/^unsafe s3:\/\/artifacts\/ledger .* ignores If-None-Match and If-Match on/),
  ]);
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
