import { LambdaEmulator } from '../../../../src/testing/lambda/lambda-emulator';
import { Cli } from '../../../support/cli';
import { type DevServer, startDevServer } from '../../../support/dev-server';
import { S3Server, S3_CREDENTIALS } from '../../../support/s3-server';
import { TemporaryFolder } from '../../../support/temporary-folder';

const UNSAFE = /ignores If-None-Match and If-Match on writes/;
const folder = TemporaryFolder.ofEachTest();
let server: DevServer;
let s3: S3Server;
let cli: Cli;
let bucket: Record<string, string>;

beforeAll(async () => {
  [server, s3] = await Promise.all([startDevServer(), S3Server.start()]);
  s3.conditions = false;
  bucket = { CADRE_ARTIFACTS: s3.environment()['CADRE_ARTIFACTS'] ?? '' };
  cli = Cli.at(server, folder);
});
afterEach(() => {
  s3.refused = undefined;
  return cli.stop();
});
afterAll(() => Promise.all([server.stop(), s3.close()]));

function writeProfile(): void {
  const { accessKeyId, secretAccessKey } = S3_CREDENTIALS;
  folder.write(
    '.aws/credentials',
    `[default]\naws_access_key_id=${accessKeyId}\naws_secret_access_key=${secretAccessKey}\n`,
  );
}

test('a worker does not start on a bucket that ignores conditional writes', async () => {
  writeProfile();
  const { code, stdout, stderr } = await cli.run(['worker'], bucket);
  expect(stdout + stderr).toMatch(UNSAFE);
  expect(code).not.toBe(0);
});

test('a worker does not start on a bucket that refuses a correct If-Match, and the doctor names it', async () => {
  writeProfile();
  s3.refused = { header: 'if-match', status: 412 };
  const worker = await cli.run(['worker'], bucket);
  expect(worker.stdout + worker.stderr).toContain('refuses writes with a correct If-Match header');
  expect(worker.stdout).not.toContain('worker ready');
  expect(worker.code).not.toBe(0);
  const doctor = await cli.run(['doctor'], bucket);
  expect(doctor.stdout).toMatch(/✗ ledger +.* refuses writes with a correct If-Match header/);
});

test('a worker checks a bucket that was down at its start, before it takes work', async () => {
  writeProfile();
  s3.mishaps.push(...Array.from({ length: 1000 }, () => ({ kind: 'cut', done: false }) as const));
  const worker = cli.start(['worker', '--role', 'agents', '--metrics', '127.0.0.1:0'], bucket);
  // The worker prints this line after the first check.
  await worker.says(/Serving \/metrics/);
  s3.mishaps.length = 0;
  const { code, stdout, stderr } = await worker.ended;
  expect(stdout + stderr).toMatch(UNSAFE);
  expect(stdout).not.toContain('worker ready');
  expect(code).not.toBe(0);
});

test('a worker does not start without credentials for its bucket', async () => {
  const { code, stdout, stderr } = await cli.run(['worker'], bucket);
  expect(stdout + stderr).toContain('found no AWS credentials');
  expect(code).not.toBe(0);
});

test('a function is not deployed with a bucket that ignores conditional writes', async () => {
  writeProfile();
  const handler = folder.write('index.js', 'exports.handler = async () => {};');
  const environment = { ...bucket, TEMPORAL_ADDRESS: server.address };
  const emulator = await LambdaEmulator.start({ functions: { 'shop:1': { handler, environment } } });
  try {
    const args = ['deploy', 'lambda', '--arn', emulator.arn('shop:1')];
    const { code, stdout } = await cli.run(args, { AWS_ENDPOINT_URL: emulator.url });
    expect(stdout).toMatch(UNSAFE);
    expect(code).toBe(2);
  } finally {
    await emulator.stop();
  }
});
