// Connects to a Temporal server that can be reached only through an HTTP proxy.
import { type Server, createServer } from 'node:http';
import { type AddressInfo, connect as connectSocket } from 'node:net';
import { NativeConnection } from '@temporalio/worker';
import { connect, resolveConnection } from '../../../src/client/connection/connection';
import { proxyTo } from '../../../src/client/connection/proxy';
import { type DevServer, startDevServer } from '../../support/dev-server';

const AUTHORIZED = `Basic ${Buffer.from('me:secret').toString('base64')}`;
const before = { ...process.env };
let server: DevServer;
let proxy: Server;
/** Addresses in the requests to the proxy. */
let targets: (string | undefined)[];

beforeAll(async () => {
  server = await startDevServer();
  proxy = createServer();
  proxy.on('connect', ({ url, headers }, socket) => {
    targets.push(url);
    if (headers['proxy-authorization'] !== AUTHORIZED) {
      socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
      return;
    }
    const temporal = connectSocket(Number(server.address.split(':')[1]), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection Established\r\n\r\n');
      socket.pipe(temporal).pipe(socket);
    });
    for (const end of [socket, temporal]) end.on('error', () => end.destroy());
  });
  await new Promise<void>((listening) => proxy.listen(0, '127.0.0.1', listening));
});

beforeEach(() => {
  targets = [];
});

afterAll(async () => {
  process.env = { ...before };
  proxy.closeAllConnections();
  proxy.close();
  await server.stop();
});

test('clients and workers connect through a proxy', async () => {
  process.env['grpc_proxy'] = `http://me:secret@127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const to = resolveConnection({ address: 'temporal.invalid:7233' });
  const client = await connect(to);
  expect(targets).toEqual(['temporal.invalid:7233']);
  await client.connection.close();
  const connection = await NativeConnection.connect(to);
  expect(targets).toEqual(['temporal.invalid:7233', 'temporal.invalid:7233']);
  await connection.close();
});

test('the proxy is configured by the same variables as for gRPC in Node.js', () => {
  const at = { type: 'http-connect', targetHost: 'proxy.example:80' };
  const http_proxy = 'http://proxy.example';
  const to = 'temporal.example.com:7233';
  expect(proxyTo(to, {})).toBeUndefined();
  expect(proxyTo(to, { http_proxy })).toEqual(at);
  expect(proxyTo(to, { http_proxy, grpc_proxy: 'http://other.example:3128' })?.targetHost).toBe(
    'other.example:3128',
  );
  expect(proxyTo(to, { http_proxy, no_proxy: 'localhost, .example.com' })).toBeUndefined();
  expect(proxyTo(to, { http_proxy, no_proxy: 'localhost,example.org,' })).toEqual(at);
  expect(proxyTo('10.1.2.3:7233', { http_proxy, no_proxy: '10.0.0.0/8' })).toBeUndefined();
  expect(proxyTo('11.1.2.3:7233', { http_proxy, no_proxy: '10.0.0.0/8' })).toEqual(at);
  expect(proxyTo('127.0.0.1:7233', { http_proxy })).toBeUndefined();
});
