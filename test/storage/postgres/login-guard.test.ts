// Logins to a scripted server, which needs no PostgreSQL. tls.system.test.ts uses a real one.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { parsePostgresAddress } from '../../../src/storage/postgres/address';
import { Database } from '../../../src/storage/postgres/database';
import { TemporaryFolder } from '../../support/temporary-folder';
import { encode, encodeLogin } from './server-messages';

const ACCEPTED = Buffer.concat([encodeLogin(0), encode('Z', Buffer.from('I'))]);

/** Connects to a server that answers each message with the next of `answers`. Returns the outcome. */
async function connect(query: string, answers: Buffer[]): Promise<{ error: string; received: number }> {
  let received = 0;
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', () => {
      const answer = answers[received];
      received += 1;
      if (answer === undefined) socket.end();
      else socket.write(answer);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const address = parsePostgresAddress(
    'CADRE_ARTIFACTS',
    `postgres://ada:hunter@127.0.0.1:${port}/db?${query}`,
  );
  const client = new Database(address).makeClient();
  try {
    await client.connect();
    await client.end();
    return { error: 'none', received };
  } catch (error) {
    return { error: String(error), received };
  } finally {
    await once(server.close(), 'close');
  }
}

test('require_auth refuses a server that begins SCRAM, and accepts the login without its proof', async () => {
  const answers = [encodeLogin(10, 'SCRAM-SHA-256\0\0'), ACCEPTED];
  expect(await connect('sslmode=disable&require_auth=scram-sha-256', answers)).toEqual({
    error: expect.stringContaining('`require_auth` allows, got the method "none"'),
    received: 2,
  });
  expect(await connect('sslmode=disable', answers)).toMatchObject({ error: 'none' });
});

test('an empty sslrootcert is refused before the server gets a message', async () => {
  const folder = new TemporaryFolder();
  try {
    const query = `uselibpqcompat=true&sslmode=verify-ca&sslrootcert=${folder.write('root.crt', '')}`;
    expect(await connect(query, [])).toEqual({
      error: expect.stringContaining('`sslrootcert`: it is empty'),
      received: 0,
    });
  } finally {
    folder.remove();
  }
});
