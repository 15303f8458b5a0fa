// Tests calls that a server rejects. A local gRPC server rejects them, because Temporal's server has no such
// setting.
import { type AddressInfo } from 'node:net';
import { type Http2Server, type ServerHttp2Stream, createServer } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import { ServiceError } from '@temporalio/client';
import { google, temporal } from '@temporalio/proto';
import { connect } from '../../src/client/connection/connection';
import { GRPC_STATUS, hasStatus } from '../../src/client/connection/grpc-status';
import { explainTransportError, orLostServer } from '../../src/client/connection/lost-server';

const UNAVAILABLE = 14;
const EMPTY_MESSAGE = Buffer.alloc(5);

let server: Http2Server;
let address: string;
/** Statuses of the next calls, in order. After these, calls succeed. */
let statuses: number[];

beforeEach(async () => {
  statuses = [];
  server = createServer();
  server.on('stream', (stream: ServerHttp2Stream) => {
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

test.each([GRPC_STATUS.unauthenticated, GRPC_STATUS.permissionDenied])(
  'a request that is rejected with status %s after connecting is AccessDenied, and keeps its status',
  async (status) => {
    const client = await open();
    statuses = [status];
    const error = await client.workflow.getHandle('one').describe().catch(orLostServer);
    await client.connection.close();
    expect(error).toMatchObject({ type: 'AccessDenied', retryable: true, cause: { code: status } });
    expect(error).toBeInstanceOf(ServiceError);
  },
);

describe('a status "resource exhausted"', () => {
  const { ResourceExhaustedCause: Cause } = temporal.api.enums.v1;
  const refusal = (details: string, cause?: temporal.api.enums.v1.ResourceExhaustedCause): Error => {
    const value = temporal.api.errordetails.v1.ResourceExhaustedFailure.encode({
      cause: cause ?? null,
    }).finish();
    const type_url = 'type.googleapis.com/temporal.api.errordetails.v1.ResourceExhaustedFailure';
    const status = google.rpc.Status.encode({ details: [{ type_url, value }] }).finish();
    const metadata = { get: () => (cause === undefined ? [] : [status]) };
    return Object.assign(new Error(details), { code: GRPC_STATUS.resourceExhausted, details, metadata });
  };

  test.each([Cause.RESOURCE_EXHAUSTED_CAUSE_APS_LIMIT, undefined])(
    'with the cause %s is a limit',
    (cause) => {
      expect(orLostServer(refusal('Any text', cause))).toMatchObject({
        type: 'ServerUnreachable',
        fix: expect.stringContaining('raise the limits') as string,
      });
    },
  );

  test('is no limit of the server for a busy workflow or a large message', () => {
    const busy = refusal('Busy', Cause.RESOURCE_EXHAUSTED_CAUSE_BUSY_WORKFLOW);
    for (const error of [busy, refusal('grpc: received message larger than max (5 vs. 4)')])
      expect(orLostServer(error)).toBe(error);
  });
});

test('an unusable client certificate is named, with its settings', async () => {
  const tls = { clientCertPair: { crt: Buffer.from('no'), key: Buffer.from('no') } };
  await expect(connect({ address, namespace: 'default', configured: true, tls }, 200)).rejects.toMatchObject({
    type: 'ServerUnreachable',
    fix: expect.stringContaining('TEMPORAL_TLS_CLIENT_CERT_PATH') as string,
  });
});

test("a worker's failed poll is AccessDenied only if the server rejects the credentials", async () => {
  const client = await open();
  const failed = Object.assign(new Error('Jwt is expired'), { name: 'TransportError' });
  expect(await explainTransportError(failed, client)).toBe(failed);
  statuses = [GRPC_STATUS.unauthenticated];
  expect(await explainTransportError(failed, client)).toMatchObject({ type: 'AccessDenied' });
  await client.connection.close();
});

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

test('a call that a busy server rejects is retried for longer than one that fails', async () => {
  const client = await open();
  statuses = Array.from({ length: 14 }, () => GRPC_STATUS.resourceExhausted);
  await client.workflowService.describeNamespace({ namespace: 'default' });
  expect(statuses).toEqual([]);
  await client.connection.close();
});
