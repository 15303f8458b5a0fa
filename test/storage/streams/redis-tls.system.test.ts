// A TLS proxy in front of a real Redis server, as providers use to route by the server name (SNI).
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { type Server, createServer } from 'node:tls';
import { promisify } from 'node:util';
import { hasRedis, startRedis } from '../../../scripts/redis-server';
import { ROOT } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';

const run = promisify(execFile);
/** Runs in another process, because Node reads NODE_EXTRA_CA_CERTS only at its start. */
const PROGRAM = `
const { RedisStreamStore } = require(${JSON.stringify(join(ROOT, 'dist/storage/streams/redis-stream-store'))});
const store = new RedisStreamStore(process.argv[1]);
store.append(process.argv[2], ['one'])
  .then(() => store.read(process.argv[2], { after: undefined }))
  .then(({ lines }) => console.log(lines.join()), (error) => console.log(error.code ?? error.message))
  .then(() => store.close());`;

(hasRedis() || process.env['CI'] ? describe : describe.skip)('rediss://', () => {
  const folder = new TemporaryFolder();
  const [certificate, key] = [join(folder.path, 'server.pem'), join(folder.path, 'server.key')];
  let redis: Awaited<ReturnType<typeof startRedis>>;
  let proxy: Server;
  let names: unknown[];

  beforeAll(async () => {
    redis = await startRedis();
    const subject = ['-subj', '/CN=redis', '-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1'];
    const files = ['-keyout', key, '-out', certificate];
    await run('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...files, ...subject]);
    proxy = createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, (socket) => {
      names.push(socket.servername);
      const upstream = connect(redis.port, '127.0.0.1').on('error', () => socket.destroy());
      socket
        .on('error', () => upstream.destroy())
        .pipe(upstream)
        .pipe(socket);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
  }, 300_000);
  beforeEach(() => {
    names = [];
  });
  afterAll(async () => {
    proxy.close();
    await redis.kill();
    folder.remove();
  });

  async function appendAndRead(host: string, stream: string, trusted = true): Promise<string> {
    const url = `rediss://${host}:${(proxy.address() as AddressInfo).port}`;
    const env = trusted ? { NODE_EXTRA_CA_CERTS: certificate } : {};
    const args = ['--dns-result-order=ipv4first', '-e', PROGRAM, url, stream];
    return (await run(process.execPath, args, { env })).stdout.trim();
  }

  test('sends the name of the host', async () => {
    expect(await appendAndRead('localhost', 'a1')).toBe('one');
    expect(names).toEqual(['localhost']);
  });

  test('sends no name for an IP address', async () => {
    expect(await appendAndRead('127.0.0.1', 'a2')).toBe('one');
    expect(names).toEqual([false]);
  });

  test('refuses a certificate that is not trusted', async () => {
    expect(await appendAndRead('localhost', 'a3', false)).toBe('DEPTH_ZERO_SELF_SIGNED_CERT');
  });
});
