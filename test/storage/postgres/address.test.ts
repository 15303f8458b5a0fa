import { inspect } from 'node:util';
import { stackSettings } from '../../../src/features/lambda/cli/stack/stack-settings';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import { type PostgresAddress, parsePostgresAddress } from '../../../src/storage/postgres/address';
import { Database } from '../../../src/storage/postgres/database';

const withoutPassword = /^Expected (?!.*hunter)/s;

test.each([
  'postgres://ada:1/hunter@db/app',
  'postgres://ada:1?hunter@db/app',
  'postgres://ada:hunter#2@db/app',
  'postgres:ada:hunter@db/app',
  '"postgres://ada:hunter@db/app"',
  'jdbc:postgresql://db/app?password=hunter',
  'postgres://ada:hunter@db/app?cadre_schema=a"b',
  'postgres://ada:hunter@db/app?connection_limit=0',
])('%s is refused without its password', (address) => {
  expect(() => openArtifacts({ CADRE_ARTIFACTS: address })).toThrow(withoutPassword);
  expect(() => openLedger({ CADRE_LEDGER: address })).toThrow(withoutPassword);
});

test('a logged store names its database, and not its password', () => {
  const environment = { CADRE_ARTIFACTS: 'postgresql://ada:hunter@db/app?password=hunter' };
  const logged = inspect([openArtifacts(environment), openLedger(environment)], {
    depth: 20,
    showHidden: true,
  });
  expect(logged).toContain('postgres://db/app');
  expect(logged).not.toContain('hunter');
});

test('the template of a Lambda stack takes no address with a password', () => {
  expect(() => stackSettings({ env: ['CADRE_STREAMS=postgres://ada:hunter@db/app'] }, {})).toThrow(
    withoutPassword,
  );
});

const parse = (rest: string): PostgresAddress =>
  parsePostgresAddress('ADDRESS', `postgres://ada:hunter@${rest}`);

test.each([
  ['/app', '`host`'],
  ['one:5432,two:5432/app', 'one `host`'],
  ['one,two/app', 'one `host`'],
  ['db/app?channel_binding=required', '`channel_binding`, got `required`'],
  ['db/app?channel_binding=require&sslmode=disable', 'sslmode=verify-full'],
  ['db/app?channelbinding=require&sslmode=require', '`channelbinding`'],
  ['db/app?sslmode=disable&sslnegotiation=direct', '`sslnegotiation=direct`'],
  ['db/app?uselibpqcompat=true&sslmode=require&ssl_root_cert=ca.pem', '`ssl_root_cert`'],
  ['db/app?ssl_mode=require', '`ssl_mode`'],
  ['db/app?schema=staging', '`cadre_schema=cadre_store`'],
  ['db/app?cadre_shema=staging', '`cadre_shema`'],
  ['db/app?gssencmode=require', '`gssencmode`'],
  ['db/app?require_auth=md5,!none', '`require_auth`'],
  ['db/app?sslmode=require&sslcrldir=lists', '`sslcrldir`'],
  ['db/app?uselibpqcompat=true&sslmode=verify-ca', '`sslrootcert`'],
])('an address that ends with %s is refused, and the error names %s', (rest, name) => {
  expect(() => parse(rest)).toThrow(name);
});

test.each([
  ['dbname=other', /`dbname`.*path/],
  ['sslmode=requir', /`sslmode`.*`verify-full` applies/],
  ['sslmode=no-verify&sslrootcert=ca.pem', /`sslrootcert`/],
  ['sslmode=no-verify&sslfactory=org.postgresql.ssl.NonValidatingFactory', /`sslfactory`/],
  ['uselibpqcompat=true&sslmode=require&useSSL=true', /`useSSL`/],
  ['sslmode=disable&sslcertmode=allow', /`sslcertmode`/],
  ['ssl-mode=DISABLED', /`ssl-mode`/],
  ['password=a&hunter', /^(?!.*hunter)/],
])('the parameter %s causes a warning, and does not move the data', (query, warning) => {
  expect(parse(`db/app?${query}`)).toMatchObject({
    location: 'postgres://db/app (schema cadre_store)',
    warnings: [expect.stringMatching(warning)],
  });
});

test.each([
  'sslmode=require&channel_binding=require&options=endpoint%3Dep-1',
  'sslmode=require&supa=base-pooler.x&pgbouncer=true',
  'sslmode=verify-full&sslrootcert=system&sslnegotiation=direct',
  'schema=public&connection_limit=1&pool_timeout=20&connect_timeout=15&sslaccept=strict',
  'schema=staging&cadre_schema=staging',
])("a provider's parameters %s cause no warning", (query) => {
  expect(parse(`db/app?${query}`).warnings).toEqual([]);
});

test("JDBC's `channelBinding` acts as `channel_binding`", () => {
  expect(parse('db/app?sslmode=require&channelBinding=require')).toMatchObject({
    security: { channelBinding: 'require' },
    warnings: [],
  });
});

test('direct negotiation keeps the other TLS parameters', () => {
  const client = new Database(parse(`db/app?sslrootcert=${__filename}&sslnegotiation=direct`)).makeClient();
  expect(client).toMatchObject({ ssl: { ca: expect.any(String) }, sslNegotiation: 'direct' });
});
