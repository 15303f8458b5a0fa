// Tests calls that a server rejects. A local gRPC server rejects them, because Temporal's server has no such
// setting.
import { type AddressInfo } from 'node:net';
import { type Http2Server, createServer } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '../../src/client/connection/connection';
import { GRPC_STATUS, hasStatus } from '../../src/client/connection/grpc-status';
import { longTest } from '../support/long';

const UNAVAILABLE = 14;
const EMPTY_MESSAGE = Buffer.alloc(5);

let server: Http2Server;
let address: string;
/** Statuses of the next calls, in order. After these, calls succeed. */
let statuses: number[];

beforeEach(async () => {
  statuses = [];
  server = createServer();
  server.on('stream', (stream) => {
    const status = statuses.shift() ?? 0;
    const headers = { ':status': 200, 'content-type': 'application/grpc' };
    if (status !== 0) return stream.respond({ ...headers, 'grpc-status': status }, { endStream: true });
    stream.respond(headers, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
    stream.end(EMPTY_MESSAGE);
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterEach(() => new Promise((closed) => server.close(closed)));

const open = () => connect({ address, namespace: 'default', configured: true });

test.each([GRPC_STATUS.unauthenticated, GRPC_STATUS.permissionDenied])(
  'credentials that are rejected with status %s are not reported as a missing server',
  async (status) => {
    statuses = [status];
    await expect(open()).rejects.toMatchObject({
      type: 'AccessDenied',
      message: `The Temporal server at ${address} rejects the credentials`,
    });
  },
);

test('closing a client ends a call that is being retried', async () => {
  const client = await open();
  statuses = [UNAVAILABLE];
  const call = client.workflowService
    .describeNamespace({ namespace: 'default' })
    .catch((error: unknown) => error);
  while (statuses.length > 0) await delay(5);
  await client.connection.close();
  expect(hasStatus(await call, GRPC_STATUS.cancelled)).toBe(true);
});

longTest('a call that a busy server rejects is retried for longer than one that fails', async () => {
  const client = await open();
  statuses = Array.from({ length: 14 }, () => GRPC_STATUS.resourceExhausted);
  await client.workflowService.describeNamespace({ namespace: 'default' });
  expect(statuses).toEqual([]);
  await client.connection.close();
});
