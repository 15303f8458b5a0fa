/** A codec server, with which Temporal's Web UI and CLI decode payloads. */
import { once } from 'node:events';
import { type IncomingMessage, type ServerResponse, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Payload, PayloadCodec } from '@temporalio/common';
import { CadreError, isCadreError } from '../core/errors/failures';
import { isRecord } from '../core/values/json';
import { Guard } from '../features/workbench/server/guard';

export interface CodecServerOptions {
  readonly codec: PayloadCodec;
  /** Address to listen on. */
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Origins of the pages that may call the server, such as `http://localhost:8233`. */
  readonly origins: readonly string[];
  /** Address under which a proxy serves the server. */
  readonly url?: URL;
  /** Bearer token that requests must have. Required unless `host` is a loopback address. */
  readonly token?: string;
}

export interface CodecServer {
  readonly url: string;
  close(): Promise<void>;
}

/** A payload has up to 2 MB, and the Web UI can send several at once. */
export const BODY_MAXIMUM_BYTES = 16 * 1024 * 1024;
const LOOPBACK = ['127.0.0.1', 'localhost', '::1'];

class Refusal extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** Starts the server. Throws InputInvalid if it cannot listen, or would serve a network without a token. */
export async function serveCodec(options: CodecServerOptions): Promise<CodecServer> {
  const { host, url, token } = options;
  if (token === undefined && !LOOPBACK.includes(host)) {
    throw new CadreError(
      'InputInvalid',
      `Expected a token in CADRE_CODEC_TOKEN, because anyone who can reach ${host} could decrypt your data`,
    );
  }
  const server = createServer();
  await once(server.listen(options.port, host), 'listening').catch((cause: Error) => {
    throw new CadreError('InputInvalid', `Cannot listen on ${host}, port ${options.port}: ${cause.message}`);
  });
  const { port } = server.address() as AddressInfo;
  const hosts = [host, ...LOOPBACK].map((name) => `${name.includes(':') ? `[${name}]` : name}:${port}`);
  const guard = new Guard(token ?? '', [...hosts, ...(url === undefined ? [] : [url.host])]);
  server.on('request', (request, response) => {
    answer(request, response, guard, options).then(
      (body) => send(response, body === undefined ? 204 : 200, body),
      (error: unknown) => {
        // Do not read the rest of a refused request.
        response.setHeader('connection', 'close');
        const type = isCadreError(error) ? error.type : 'InputInvalid';
        const status = error instanceof Refusal ? error.status : 422;
        send(response, status, { error: { type, message: (error as Error).message } });
      },
    );
  });
  return {
    url: `http://${hosts[0]}`,
    async close() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

/** Returns the body of the response, or undefined for a preflight request. */
async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  guard: Guard,
  { codec, origins, token }: CodecServerOptions,
): Promise<object | undefined> {
  const { origin, ...headers } = request.headers;
  const isPreflight = request.method === 'OPTIONS';
  if (origin !== undefined) {
    if (!origins.includes(origin)) throw new Refusal(403, 'The origin is not allowed: add it with --origin');
    response.setHeader('access-control-allow-origin', origin);
    response.setHeader('access-control-allow-credentials', 'true');
  }
  const refused = guard.refusal({ headers }, token !== undefined && !isPreflight);
  if (refused?.status === 401) throw new Refusal(401, 'Expected CADRE_CODEC_TOKEN as a bearer token');
  if (refused !== undefined) throw new Refusal(refused.status, refused.message);
  if (isPreflight) {
    response.setHeader('access-control-allow-methods', 'POST');
    response.setHeader(
      'access-control-allow-headers',
      'authorization, authorization-extras, content-type, x-namespace',
    );
    response.setHeader('access-control-allow-private-network', 'true');
    return undefined;
  }
  const action = /^\/(encode|decode)(?:\?|$)/.exec(request.url ?? '')?.[1] as 'encode' | 'decode' | undefined;
  if (action === undefined || request.method !== 'POST')
    throw new Refusal(404, 'Expected POST /decode or POST /encode');
  if (!/^application\/json\b/i.test(headers['content-type'] ?? ''))
    throw new Refusal(415, 'Expected the content type application/json');
  return { payloads: (await codec[action](readPayloads(await readBody(request)))).map(toJson) };
}

async function readBody(request: IncomingMessage): Promise<string> {
  const tooLarge = new Refusal(413, `Expected a body of at most ${BODY_MAXIMUM_BYTES} bytes`);
  if (Number(request.headers['content-length']) > BODY_MAXIMUM_BYTES) throw tooLarge;
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > BODY_MAXIMUM_BYTES) throw tooLarge;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function readPayloads(text: string): Payload[] {
  const invalid = new Refusal(400, 'Expected { "payloads": [{ "metadata", "data" }] } with values in base64');
  const bytesOf = (value: unknown): Buffer => {
    if (typeof value !== 'string') throw invalid;
    return Buffer.from(value, 'base64');
  };
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    throw invalid;
  }
  // Protobuf's JSON leaves out empty fields.
  const payloads = isRecord(body) ? (body['payloads'] ?? []) : undefined;
  if (!Array.isArray(payloads)) throw invalid;
  return payloads.map((payload: unknown) => {
    const metadata = isRecord(payload) ? (payload['metadata'] ?? {}) : undefined;
    if (!isRecord(payload) || !isRecord(metadata)) throw invalid;
    return { metadata: mapValues(metadata, bytesOf), data: bytesOf(payload['data'] ?? '') };
  });
}

function toJson({ metadata, data }: Payload): object {
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
  return { metadata: mapValues(metadata ?? {}, base64), data: base64(data ?? new Uint8Array()) };
}

function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  map: (value: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]));
}

function send(response: ServerResponse, status: number, body: object | undefined): void {
  response.writeHead(status, {
    'content-type': 'application/json',
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    vary: 'origin',
  });
  response.end(body === undefined ? undefined : JSON.stringify(body));
}
