// Unit tests with local sockets, without a server.
import { type AddressInfo, type Server, createServer } from 'node:net';
import { pickPort } from '../../src/workers/local-server';

async function listen(): Promise<{ server: Server; port: number }> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { server, port: (server.address() as AddressInfo).port };
}

describe('pickPort', () => {
  test('returns the first preferred port that is free', async () => {
    const free = await pickPort([]);
    expect(await pickPort([free])).toBe(free);
  });

  test('skips a port in use', async () => {
    const { server, port } = await listen();
    const second = await pickPort([]);
    expect(await pickPort([port, second])).toBe(second);
    expect(await pickPort([port])).not.toBe(port);
    server.close();
  });

  test('skips a port that the caller has assigned already', async () => {
    const free = await pickPort([]);
    expect(await pickPort([free], [free])).not.toBe(free);
  });
});
