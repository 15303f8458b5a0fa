import { type IncomingHttpHeaders, type OutgoingHttpHeaders, request } from 'node:http';
import { text } from 'node:stream/consumers';
import {
  BODY_MAXIMUM_BYTES,
  type CodecServer,
  type CodecServerOptions,
  serveCodec,
} from '../../src/cli/codec-server';
import { CadreCodec } from '../../src/client/extensions/payload-codec';
import { openKeyring } from '../../src/storage/encryption/keyring';

const ORIGIN = 'http://localhost:8233';
const CLEAR = JSON.stringify({
  payloads: [{ metadata: { encoding: btoa('json/plain') }, data: btoa('"secret"') }],
});
const servers: CodecServer[] = [];

async function start(byte = 1, more: Partial<CodecServerOptions> = {}): Promise<string> {
  const codec = new CadreCodec([], openKeyring(`one:${Buffer.alloc(32, byte).toString('base64')}`));
  const server = await serveCodec({ codec, host: '127.0.0.1', port: 0, origins: [ORIGIN], ...more });
  servers.push(server);
  return server.url;
}

function call(
  url: string,
  body: string,
  headers: OutgoingHttpHeaders = {},
  method = 'POST',
): Promise<{ status: number | undefined; headers: IncomingHttpHeaders; body: string }> {
  return new Promise((resolve, reject) => {
    const options = { method, agent: false, headers: { 'content-type': 'application/json', ...headers } };
    request(url, options, (response) => {
      text(response).then(
        (all) => resolve({ status: response.statusCode, headers: response.headers, body: all }),
        reject,
      );
    })
      .on('error', reject)
      .end(body);
  });
}

afterEach(() => Promise.all(servers.splice(0).map((server) => server.close())));

test('it decodes what it has encoded, for an allowed origin', async () => {
  const url = await start();
  const { body } = await call(`${url}/encode`, CLEAR);
  expect(atob(JSON.parse(body).payloads[0].data)).not.toContain('secret');
  const allowed = { 'access-control-allow-origin': ORIGIN };
  expect(await call(`${url}/decode`, body, { origin: ORIGIN })).toMatchObject({
    body: CLEAR,
    headers: allowed,
  });
  expect(await call(`${url}/decode`, '', { origin: ORIGIN }, 'OPTIONS')).toMatchObject({
    status: 204,
    headers: allowed,
  });
  const other = await call(`${await start(2)}/decode`, body);
  expect([other.status, JSON.parse(other.body).error.type]).toEqual([422, 'EncryptionKeyMissing']);
});

test.each<[string, number, string, OutgoingHttpHeaders]>([
  ['another origin', 403, CLEAR, { origin: 'http://localhost:8234' }],
  ['another host', 403, CLEAR, { host: 'example.test' }],
  ['a form', 415, CLEAR, { 'content-type': 'text/plain' }],
  ['a large body', 413, '', { 'content-length': BODY_MAXIMUM_BYTES + 1 }],
  ['invalid JSON', 400, '{', {}],
  ['an invalid payload', 400, '{"payloads":[{"data":1}]}', {}],
])('it refuses %s', async (_name, status, body, headers) => {
  const response = await call(`${await start()}/decode`, body, headers);
  expect(response.status).toBe(status);
  expect(response.headers['access-control-allow-origin']).toBeUndefined();
});

test('a token is checked, and is required for a network', async () => {
  const url = `${await start(1, { token: 'word' })}/decode`;
  expect((await call(url, CLEAR)).status).toBe(401);
  expect((await call(url, CLEAR, { authorization: 'Bearer word' })).status).toBe(200);
  await expect(start(1, { host: '127.0.0.2' })).rejects.toThrow('CADRE_CODEC_TOKEN');
});
