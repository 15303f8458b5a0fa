import { once } from 'node:events';
import { chownSync, readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { TLSSocket } from 'node:tls';
import { defaults } from 'pg';
import { findPostgres } from '../../../scripts/test-runner/find-postgres';
import { type Finding, attempt } from '../../../src/cli/commands/doctor/finding';
import { parsePostgresAddress } from '../../../src/storage/postgres/address';
import { Database } from '../../../src/storage/postgres/database';
import { until } from '../../support/cli';
import { HAS_POSTGRES, runSql } from '../../support/postgres-server';
import { run } from '../../support/stack/install';
import { LOGIN, OWNER, Postgres } from '../../support/stack/postgres';
import { encode, encodeLogin } from './server-messages';

/** An address of this machine that Cadre takes for another host. */
const REMOTE = Object.values(networkInterfaces())
  .flat()
  .find((one) => one?.family === 'IPv4' && !one.internal)?.address;
const REMOTE_RULES = `hostssl all scram ${REMOTE}/32 scram-sha-256
hostnossl all md5 ${REMOTE}/32 md5
host all either ${REMOTE}/32 scram-sha-256
`;

/** Each role has the method of its name. */
const RULES = `host all ${LOGIN.user} 127.0.0.1/32 scram-sha-256
local all scram scram-sha-256
hostssl all scram 127.0.0.1/32 scram-sha-256
hostssl all cleartext 127.0.0.1/32 password
hostssl all md5 127.0.0.1/32 md5
hostssl all trust 127.0.0.1/32 trust
hostssl all localhost 127.0.0.1/32 cert
host all either 127.0.0.1/32 scram-sha-256
`;

(HAS_POSTGRES ? describe : describe.skip)('a PostgreSQL server with a private authority:', () => {
  let postgres: Postgres;
  let cert: string;
  let key: string;

  beforeAll(async () => {
    postgres = await Postgres.create(findPostgres());
    const data = join(postgres.folder.path, 'data');
    [cert, key] = [join(data, 'server.crt'), join(data, 'server.key')];
    const name = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost'];
    await run('openssl', [
      'req',
      '-x509',
      '-newkey',
      'rsa:2048',
      '-nodes',
      '-keyout',
      key,
      '-out',
      cert,
      ...name,
    ]);
    await run('chmod', ['600', key]);
    if (OWNER !== undefined) chownSync(key, OWNER.uid, OWNER.gid);
    writeFileSync(join(data, 'pg_hba.conf'), RULES + (REMOTE === undefined ? '' : REMOTE_RULES));
    await start('--ssl=on');
    const roles = ['scram', 'cleartext', 'trust', 'localhost', 'either'];
    const create = (role: string): string => `CREATE ROLE ${role} SUPERUSER LOGIN PASSWORD 'hunter';`;
    await runSql(
      `postgres://${LOGIN.user}:${LOGIN.password}@127.0.0.1:${postgres.port}/postgres`,
      `${roles.map(create).join('')} SET password_encryption = md5; ${create('md5')}`,
    );
  }, 600_000);
  afterAll(() => postgres.close());

  function start(...settings: string[]): Promise<void> {
    const hosts = ['127.0.0.1', REMOTE ?? []].flat().join();
    return postgres.start(`--ssl_ca_file=${cert}`, '-k', postgres.folder.path, '-h', hosts, ...settings);
  }

  /** CA and KEY are replaced by the paths of the server's files. */
  function open(login: string, query: string, port = postgres.port): Database {
    const parameters = query.replace(/CA|KEY/g, (name) => (name === 'CA' ? cert : key));
    const address = `postgresql://${login.replace('@', ':hunter@')}:${port}/postgres?${parameters}`;
    return new Database(parsePostgresAddress('CADRE_ARTIFACTS', address));
  }

  async function usesTls(database: Database): Promise<boolean | undefined> {
    const sql = 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()';
    return (await database.query<{ ssl: boolean }>('ArtifactsUnavailable', sql))[0]?.ssl;
  }

  test.each([
    ['scram@localhost', 'sslmode=require&sslrootcert=CA'],
    ['scram@localhost', 'sslrootcert=CA&channel_binding=require&require_auth=scram-sha-256'],
    [
      'scram@localhost',
      'sslrootcert=CA&schema=public&pgbouncer=true&target_session_attrs=read-write&connect_timeout=30',
    ],
    ['scram@127.0.0.1', 'sslmode=no-verify&channel_binding=require'],
    ['scram@127.0.0.1', 'ssl=no-verify'],
    ['scram@127.0.0.1', 'uselibpqcompat=true&sslmode=require'],
    ['scram@127.0.0.1', 'uselibpqcompat=true&sslmode=verify-ca&sslrootcert=CA'],
    ['cleartext@localhost', 'sslrootcert=CA&channel_binding=prefer'],
    ['md5@localhost', 'sslrootcert=CA&require_auth=!password,!none'],
    ['localhost@localhost', 'sslrootcert=CA&sslcert=CA&sslkey=KEY'],
  ])('%s connects with TLS for %s', async (login, query) => {
    expect(await usesTls(open(login, query))).toBe(true);
  });

  test('an address can name a socket instead of a host', async () => {
    expect(await usesTls(open('scram@', `host=${postgres.folder.path}`))).toBe(false);
  });

  test.each([
    ['TLS', 'scram@localhost', () => 'sslrootcert=CA'],
    ['a socket', 'scram@', () => `host=${postgres.folder.path}`],
  ])('a query that times out is cancelled over %s', async (_title, login, parameters) => {
    const slow = open(login, `${parameters()}&query_timeout=500&application_name=slow`);
    await expect(slow.query('ArtifactsUnavailable', 'SELECT pg_sleep(600)')).rejects.toThrow('timeout');
    const watcher = open(login, parameters());
    const sql = "SELECT FROM pg_stat_activity WHERE application_name = 'slow'";
    await until(async () => (await watcher.query('ArtifactsUnavailable', sql)).length === 0);
  });

  test("an address without parameters follows the driver's defaults", async () => {
    expect(await usesTls(open('either@localhost', ''))).toBe(false);
    expect(await usesTls(open('either@localhost', 'ssl=false'))).toBe(false);
    const { ssl } = defaults;
    defaults.ssl = true;
    try {
      await expect(usesTls(open('either@localhost', ''))).rejects.toThrow('sslrootcert');
    } finally {
      Object.assign(defaults, { ssl });
    }
  });

  test.each([
    ['scram@localhost', '', 'sslmode=verify-full'],
    ...['allow', 'prefer', 'require', 'verify-ca', 'verify-full'].map((mode) => [
      'either@localhost',
      `sslmode=${mode}`,
      'sslrootcert=PATH',
    ]),
    ['either@localhost', 'ssl=true', 'sslrootcert=PATH'],
    ['either@localhost', 'sslaccept=strict', 'sslrootcert=PATH'],
    ['either@localhost', 'channel_binding=require', 'sslrootcert=PATH'],
    ['either@localhost', 'sslmode=disable&sslmode=require', 'sslrootcert=PATH'],
    ['either@localhost', 'uselibpqcompat=true&sslmode=require&sslrootcert=system', 'sslrootcert=PATH'],
    ['scram@127.0.0.1', 'sslmode=verify-ca&sslrootcert=CA', 'host that the certificate names'],
    ['scram@localhost', 'sslrootcert=missing.pem', 'Correct that path'],
    ['scram@localhost', 'sslrootcert=CA&sslcrl=CA', 'sslcrl'],
    ['scram@localhost', 'sslrootcert=CA&ssl_max_protocol_version=TLSv1.1', 'ssl_max_protocol_version'],
    ['localhost@localhost', 'sslrootcert=CA', 'sslcert'],
    ['localhost@localhost', 'sslrootcert=CA&sslcert=CA&sslkey=CA', 'sslkey'],
    ['cleartext@localhost', 'sslrootcert=CA&channel_binding=require', 'channel_binding'],
    ['md5@localhost', 'sslrootcert=CA&channel_binding=require', 'channel_binding'],
    ['trust@localhost', 'sslrootcert=CA&channel_binding=require', 'channel_binding'],
    ['cleartext@localhost', 'sslrootcert=CA&require_auth=scram-sha-256', 'require_auth'],
    ['trust@localhost', 'sslrootcert=CA&require_auth=!none', 'require_auth'],
  ])('%s fails for "%s", and the error and doctor name %s', async (login, query, advice) => {
    const failed = usesTls(open(login, query));
    await expect(failed).rejects.toThrow(advice);
    const findings: Finding[] = [];
    await attempt(
      'artifacts',
      (finding) => findings.push(finding),
      () => failed,
    );
    expect(findings).toMatchObject([{ fix: expect.stringContaining(advice) }]);
    expect(JSON.stringify(findings)).not.toMatch(/hunter|cadre doctor/);
  });

  test('the connection for notifications has the same guard', async () => {
    const client = open('cleartext@localhost', 'sslrootcert=CA&channel_binding=require').makeClient();
    await expect(client.connect()).rejects.toThrow('channel_binding');
  });

  describe('with channel_binding=require, a server gets nothing that depends on the password', () => {
    const CLEARTEXT = encodeLogin(3);
    const PLUS = encodeLogin(10, 'SCRAM-SHA-256-PLUS\0\0');
    const ACCEPTED = [encodeLogin(0), encode('Z', Buffer.from('I'))];
    /** SCRAM's first message has only a nonce. */
    const HARMLESS = /^(p.{4}SCRAM-SHA-256-PLUS\0.{4}p=tls-server-end-point,,n=\*,r=[\w+/]{24})?$/s;

    test.each<[string, Buffer[] | undefined]>([
      ['if it has no TLS', undefined],
      ['if it asks for clear text', [CLEARTEXT]],
      ['if it asks for MD5', [encodeLogin(5, 'salt')]],
      ['if it offers SCRAM without PLUS', [encodeLogin(10, 'SCRAM-SHA-256\0\0')]],
      ['if it offers PLUS, and then asks for clear text', [PLUS, CLEARTEXT]],
      ['if it offers PLUS, and accepts without a proof', [PLUS, ...ACCEPTED]],
      ['if it offers PLUS, and accepts with a wrong proof', [PLUS, encodeLogin(12, 'v=AAAA'), ...ACCEPTED]],
    ])('%s', async (_title, answer) => {
      const received: Buffer[] = [];
      const server = createServer((socket) => {
        socket
          .on('error', () => undefined)
          .once('data', () => {
            socket.write(answer === undefined ? 'N' : 'S');
            if (answer === undefined) {
              socket.on('data', (data: Buffer) => received.push(data));
              return;
            }
            const secure = new TLSSocket(socket, {
              isServer: true,
              cert: readFileSync(cert),
              key: readFileSync(key),
            });
            secure
              .on('error', () => undefined)
              .once('data', () => {
                secure.write(Buffer.concat(answer));
                secure.on('data', (data: Buffer) => {
                  received.push(data);
                  secure.end();
                });
              });
          });
      }).listen(0, '127.0.0.1');
      await once(server, 'listening');
      const { port } = server.address() as AddressInfo;
      const client = open('scram@localhost', 'sslrootcert=CA&channel_binding=require', port).makeClient();
      const error: unknown = await client.connect().catch((reason: unknown) => reason);
      await once(server.close(), 'close');
      expect(Buffer.concat(received).toString('latin1')).toMatch(HARMLESS);
      expect(String(error)).toMatch(/channel_binding|SASL/);
    });
  });

  (REMOTE !== undefined ? describe : describe.skip)('on another host', () => {
    afterEach(() => jest.restoreAllMocks());

    test.each([
      ['either', '', undefined, true],
      ['scram', '', undefined, true],
      ['md5', '', undefined, false],
      ['either', 'sslmode=disable', undefined, false],
      ['either', '', 'disable', false],
    ])('%s with "%s" and PGSSLMODE %s uses TLS: %s', async (role, query, PGSSLMODE, expected) => {
      jest.replaceProperty(process, 'env', { ...process.env, PGSSLMODE });
      const database = open(`${role}@${REMOTE}`, query);
      const uses = await Promise.all([usesTls(database), usesTls(database), usesTls(database)]);
      expect(uses).toEqual([expected, expected, expected]);
    });

    test("an explicit mode and the driver's default still verify the server", async () => {
      await expect(usesTls(open(`either@${REMOTE}`, 'sslmode=require'))).rejects.toThrow('sslrootcert');
      jest.replaceProperty(defaults, 'ssl', true);
      await expect(usesTls(open(`either@${REMOTE}`, ''))).rejects.toThrow('sslrootcert');
    });

    test('a wrong password is not sent again without TLS', async () => {
      const database = open(`scram@${REMOTE}`, 'password=wrong');
      await expect(usesTls(database)).rejects.toThrow('password authentication failed');
    });

    test('a query that times out is cancelled', async () => {
      const slow = open(`scram@${REMOTE}`, 'query_timeout=500&application_name=slow');
      await expect(slow.query('ArtifactsUnavailable', 'SELECT pg_sleep(600)')).rejects.toThrow('timeout');
      const watcher = open(`scram@${REMOTE}`, '');
      const sql = "SELECT FROM pg_stat_activity WHERE application_name = 'slow'";
      await until(async () => (await watcher.query('ArtifactsUnavailable', sql)).length === 0);
    });

    test('a process follows a server that loses and regains TLS', async () => {
      const database = open(`either@${REMOTE}`, '');
      expect(await usesTls(database)).toBe(true);
      for (const [settings, expected] of [
        [['--ssl=off'], false],
        [['--ssl=on', '--ssl_min_protocol_version=TLSv1.1', '--ssl_max_protocol_version=TLSv1.1'], false],
        [['--ssl=on'], true],
      ] as const) {
        await postgres.stop();
        await start(...settings);
        expect(await usesTls(database)).toBe(expected);
      }
    });
  });
});
