import { type Server, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { inspect } from 'node:util';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { Cli } from '../support/cli';
import { S3Server, S3_CREDENTIALS } from '../support/s3-server';
import { TemporaryFolder } from '../support/temporary-folder';

const HOUR = 3_600_000;
const { accessKeyId, secretAccessKey } = S3_CREDENTIALS;
const KEYS = `aws_access_key_id = ${accessKeyId}\naws_secret_access_key = ${secretAccessKey}\n`;
const folder = TemporaryFolder.ofEachTest();
const outer = process.env;
let s3: S3Server;
let container: Server | undefined;

beforeEach(async () => {
  s3 = await S3Server.start();
  const { CADRE_ARTIFACTS } = s3.environment();
  process.env = {
    AWS_EC2_METADATA_DISABLED: 'true',
    HOME: folder.path,
    CADRE_DATA: folder.path,
    CADRE_ARTIFACTS,
  };
});

afterEach(async () => {
  process.env = outer;
  container?.close();
  await s3.close();
});

test('tests and their commands run with the instance metadata service disabled', async () => {
  expect(outer['AWS_EC2_METADATA_DISABLED']).toBe('true');
  expect((await new Cli(folder, {}).shell('echo $AWS_EC2_METADATA_DISABLED')).stdout).toBe('true\n');
});

test('AWS_PROFILE selects credentials from the shared file', async () => {
  folder.write('.aws/credentials', `[shop]\n${KEYS}`);
  process.env['AWS_PROFILE'] = 'shop';
  await openArtifacts().put(Buffer.from('a'));
  await openLedger().tombstone('a');
  expect(s3.objects.size).toBe(2);
});

test('keys in variables take precedence over a profile', async () => {
  folder.write('.aws/credentials', '[shop]\naws_access_key_id = a\naws_secret_access_key = b\n');
  Object.assign(process.env, s3.environment(), { AWS_PROFILE: 'shop' });
  await expect(openArtifacts().recall('calls/a')).resolves.toBeUndefined();
});

test('credentials of a container are fetched on demand, cached and renewed', async () => {
  let issued = 0;
  const server = createServer((_request, response) => {
    issued += 1;
    const lease = { Token: `token-${issued}`, Expiration: new Date(Date.now() + HOUR).toISOString() };
    response.end(JSON.stringify({ AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, ...lease }));
  });
  container = server;
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  process.env['AWS_CONTAINER_CREDENTIALS_FULL_URI'] =
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const store = openArtifacts();
  expect(issued).toBe(0);
  s3.sessionToken = 'token-1';
  await Promise.all([store.recall('calls/a'), store.recall('calls/b')]);
  await store.recall('calls/c');
  expect(issued).toBe(1);

  s3.sessionToken = 'token-2';
  jest.useFakeTimers({ now: Date.now() + 2 * HOUR, advanceTimers: true, doNotFake: ['nextTick'] });
  await store.recall('calls/d').finally(() => jest.useRealTimers());
  expect(issued).toBe(2);
});

test('without credentials, requests fail with the variables to set until a profile exists', async () => {
  const store = openArtifacts();
  const message = expect.stringMatching(
    /AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/,
  ) as string;
  await expect(store.recall('calls/a')).rejects.toMatchObject({ type: 'ArtifactsUnavailable', message });
  await expect(openLedger().tombstone('a')).rejects.toMatchObject({ type: 'LedgerUnavailable', message });
  expect(s3.received).toEqual([]);
  folder.write('.aws/credentials', `[default]\n${KEYS}`);
  await expect(store.recall('calls/a')).resolves.toBeUndefined();
});

test('the output of a failed credential process is not in the error', async () => {
  folder.write(
    '.aws/config',
    `[default]\ncredential_process = ${folder.script('keys', 'echo canary >&2', 'exit 1')}\n`,
  );
  const error = await openArtifacts()
    .recall('calls/a')
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ type: 'ArtifactsUnavailable' });
  expect(inspect(error)).not.toContain('canary');
});
