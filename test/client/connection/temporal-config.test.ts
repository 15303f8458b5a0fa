// Compares Cadre's reading of Temporal's configuration files with that of Temporal's own package.
import { loadClientConnectConfig } from '@temporalio/envconfig';
import { readTemporalConfig } from '../../../src/client/connection/temporal-config';
import { TemporaryFolder } from '../../support/temporary-folder';

const FILE = `
[profile.default]
address = "default.example:7233"
tls = { server_name = "named", client_cert_data = "crt", client_key_data = "key" }
[profile.default.grpc_meta]
team-name = "blue"
Other_One = "x"
[profile.plain]
namespace = "plain"
api_key = "secret"
tls = { disabled = true }
[profile.empty]
tls = {}
`;

let folder: TemporaryFolder;
beforeAll(() => void (folder = new TemporaryFolder()));
afterAll(() => folder.remove());

test.each<[string, string | undefined, Record<string, string>]>([
  ['no variables', undefined, {}],
  ['a named profile', 'plain', {}],
  ['a profile by variable', undefined, { TEMPORAL_PROFILE: 'plain' }],
  ['an empty TLS table', 'empty', {}],
  [
    'variables over the file',
    undefined,
    { TEMPORAL_ADDRESS: 'a:1', TEMPORAL_NAMESPACE: 'n', TEMPORAL_API_KEY: 'k' },
  ],
  ['TLS switched off', undefined, { TEMPORAL_TLS: 'false' }],
  ['TLS switched on', 'plain', { TEMPORAL_TLS: '1', TEMPORAL_TLS_SERVER_NAME: 'other' }],
  ['a certificate by variable', 'plain', { TEMPORAL_TLS: 'true', TEMPORAL_TLS_SERVER_CA_CERT_DATA: 'ca' }],
  ['headers', undefined, { TEMPORAL_GRPC_META_TEAM_NAME: '', TEMPORAL_GRPC_META_NEW_ONE: 'y' }],
])('%s: the result equals that of the Temporal SDK', (_case, profile, variables) => {
  const environment = { ...variables, TEMPORAL_CONFIG_FILE: folder.write('temporal.toml', FILE) };
  const { connectionOptions, namespace } = loadClientConnectConfig({
    ...(profile === undefined ? {} : { profile }),
    overrideEnvVars: environment,
  });
  const own = readTemporalConfig(profile, environment);
  expect(plain(own)).toEqual(plain({ ...connectionOptions, namespace }));
});

/**
 * Removes undefined fields, and converts bytes to text, because one side uses buffers and the other plain
 * arrays.
 */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, plain(field)]));
}

test('a file together with its content is rejected', () => {
  const environment = {
    TEMPORAL_TLS_CLIENT_KEY_PATH: 'a',
    TEMPORAL_TLS_CLIENT_KEY_DATA: 'b',
    TEMPORAL_CONFIG_FILE: 'none',
  };
  expect(() => readTemporalConfig(undefined, environment)).toThrow(
    'Cannot specify both client_key_path and client_key_data',
  );
});

test.each([
  ['CERT', 'KEY'],
  ['KEY', 'CERT'],
])('a client %s without its %s is rejected', (given, missing) => {
  const environment = { [`TEMPORAL_TLS_CLIENT_${given}_DATA`]: 'a', TEMPORAL_CONFIG_FILE: 'none' };
  expect(() => readTemporalConfig(undefined, environment)).toThrow(`Set TEMPORAL_TLS_CLIENT_${missing}_PATH`);
});

describe('a file of environment variables', () => {
  const read = (variables: Record<string, string>, file = FILE): unknown =>
    readTemporalConfig(undefined, {
      TEMPORAL_CONFIG_FILE: folder.write('temporal.toml', file),
      ...variables,
    });

  test('can have empty values, which count as not set', () => {
    const empty = {
      TEMPORAL_ADDRESS: '',
      TEMPORAL_API_KEY: '',
      TEMPORAL_PROFILE: '',
      TEMPORAL_TLS: '',
      TEMPORAL_TLS_CLIENT_CERT_PATH: '',
    };
    expect(read(empty)).toEqual(read({}));
    expect(read({ ...empty, TEMPORAL_ADDRESS: 'a:1' }, '')).toEqual({ address: 'a:1' });
  });

  test('can have Windows line ends', () => {
    expect(read({ TEMPORAL_ADDRESS: 'a:1\r', TEMPORAL_API_KEY: '\r' }, '')).toEqual({ address: 'a:1' });
  });

  test.each([
    ['only comments', '# nothing\n#[profile.default]\n', {}],
    ['no-break spaces', '[profile.default]\naddress =\u00a0"a:1" # it\'s ours\n', { address: 'a:1' }],
    ['a byte-order mark', '\ufeff[profile.default]\r\naddress = "a:1"\r\n', { address: 'a:1' }],
  ])('a profile file with %s is read', (_what, file, config) => {
    expect(read({}, file)).toEqual(config);
  });
});
