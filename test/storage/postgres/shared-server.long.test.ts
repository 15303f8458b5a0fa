// The stores on a real PostgreSQL server that has other users and other settings.
import { setTimeout as delay } from 'node:timers/promises';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { PostgresServer, runSql } from '../../support/postgres-server';
import { INSTALL_TIMEOUT } from '../../support/stack/install';

let server: PostgresServer;
let address: string;
beforeAll(async () => {
  server = await PostgresServer.start();
  address = await server.createDatabase();
}, INSTALL_TIMEOUT);
afterAll(() => server.close());

const CONTENT = Buffer.from('x');
const open = (at = address) => openArtifacts({ CADRE_ARTIFACTS: at });

/** Creates a role and a database with the same name, and returns their address. */
async function createOwner(name: string, settings = ''): Promise<string> {
  await runSql(address, `CREATE ROLE ${name} LOGIN PASSWORD 'secret'`);
  await runSql(address, `CREATE DATABASE ${name} OWNER ${name} ${settings}`);
  return Object.assign(new URL(address), { username: name, password: 'secret', pathname: name }).href;
}

test('an operation waits for a server that has crashed and is started again', async () => {
  await open().record('a', CONTENT);
  await server.crash();
  const [found] = await Promise.allSettled([open().recall('a'), delay(500).then(() => server.restart())]);
  expect(found).toEqual({ status: 'fulfilled', value: CONTENT });
});

test('writes wait if the server has no connection left', async () => {
  const store = open(await createOwner('few', 'CONNECTION LIMIT 2'));
  const writes = Array.from({ length: 50 }, (_, index) => store.record(`a/${index}`, CONTENT));
  await expect(Promise.all(writes)).resolves.toHaveLength(50);
});

test('a database that cannot store every outcome is refused before an effect', async () => {
  const store = open(await createOwner('latin', "ENCODING LATIN1 LOCALE 'C' TEMPLATE template0"));
  await expect(store.recall('a')).rejects.toThrow('UTF8, got LATIN1');
});

test('a store from another copy of Cadre has the same live output', async () => {
  let other = open();
  jest.isolateModules(() => {
    const copy = jest.requireActual<{ openArtifacts: typeof openArtifacts }>(
      '../../../src/storage/open-artifacts',
    );
    other = copy.openArtifacts({ CADRE_ARTIFACTS: address });
  });
  const [writer, reader] = [openStreams(other, {}), openStreams(open(), {})];
  await writer.append('ab', ['{}']);
  expect((await reader.read('ab', { after: undefined })).lines).toEqual(['{}']);
  await Promise.all([writer.close(), reader.close()]);
});

test('an app whose role is named cadre still finds its own tables', async () => {
  const own = await createOwner('cadre');
  await runSql(own, "CREATE TABLE chunks AS SELECT 'mine' AS text");
  await open(own).record('a', CONTENT);
  expect(await runSql(own, 'SELECT * FROM chunks')).toEqual([{ text: 'mine' }]);
});
