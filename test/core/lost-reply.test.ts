import { once } from 'node:events';
import { type RequestListener, createServer } from 'node:http';
import { errorFields } from '../../src/core/errors/error-fields';
import { isLostReply } from '../../src/core/errors/lost-reply';
import { addressOf } from '../../src/testing/loopback';

const make = (fields: object, message = 'Failed'): Error => Object.assign(new Error(message), fields);
class APIConnectionTimeoutError extends Error {}

test.each<[string, unknown, boolean]>([
  ['a status of 503', make({ status: 503 }), true],
  ['a statusCode of 500', make({ statusCode: 500 }), true],
  ['a response with 504', make({ response: new Response(null, { status: 504 }) }), true],
  ['a status of 408', make({ status: 408 }), true],
  ['a status of 402', make({ status: 402 }), false],
  ['a status of 429', make({ status: 429 }), false],
  ['a reset in a cause', make({ cause: make({ cause: make({ code: 'ECONNRESET' }) }) }), true],
  ['a reset in an aggregate', new AggregateError([make({ code: 'ECONNRESET' })]), true],
  ['an abort', AbortSignal.abort().reason, true],
  ["a database's lost connection", make({ code: '08006' }), true],
  ["a database's refusal of a duplicate", make({ code: '23505' }), false],
  ["MongoDB's lost connection", make({ name: 'MongoNetworkError' }), true],
  ['a refused connection', make({ code: 'ECONNREFUSED' }), false],
  ['a timeout before the connection', make({ name: 'ConnectTimeoutError' }), false],
  ['a timeout that only the message names', make({}, '503 ETIMEDOUT TimeoutError'), false],
  ['a text', 'ECONNRESET', false],
])('%s is judged alike as an error and in the failure of a step', (_title, error, expected) => {
  expect([isLostReply(error), isLostReply(errorFields({ cause: error }))]).toEqual([expected, expected]);
});

test.each([
  ['only its class', new APIConnectionTimeoutError()],
  ['the status of gRPC', make({ code: 4, metadata: {} })],
  ['its `detail`', make({ detail: make({ code: 'ETIMEDOUT' }) })],
])('an error is a lost reply if %s shows that', (_title, error) => {
  expect(isLostReply(error)).toBe(true);
});

test.each<[string, (controller: AbortController) => RequestListener]>([
  ['closes the socket', () => (request) => request.socket.destroy()],
  ['does not answer before an abort', (controller) => () => controller.abort()],
  ['sends an error page', () => (_request, response) => response.writeHead(502).end('<html>')],
  [
    'cuts its body off',
    () => (_request, response) =>
      response.writeHead(200, { 'content-length': 9, connection: 'close' }).end('{'),
  ],
])('fetch has lost the reply of a server that %s', async (_title, makeListener) => {
  const controller = new AbortController();
  const server = createServer(makeListener(controller));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const sending = fetch(addressOf(server), { method: 'POST', signal: controller.signal });
  const error: unknown = await sending.then((response) => response.json()).catch((thrown: unknown) => thrown);
  server.closeAllConnections();
  await server[Symbol.asyncDispose]();
  expect(isLostReply(error)).toBe(true);
});
