/**
 * Sends one GET request to IP addresses that were checked before.
 *
 * 1. The connection uses only the given addresses, even if the host name now resolves to others. Certificates
 *    are checked against the name.
 * 2. The request has its own connection, ignores proxy settings and does not follow redirects.
 */
import { type IncomingMessage, type RequestOptions, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { type LookupFunction, isIP } from 'node:net';

export interface PinnedRequest {
  readonly url: URL;
  /** IP addresses of the host, at least one. */
  readonly addresses: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** Maximum size of the body. The rest is cut off. */
  readonly maxBytes: number;
}

export interface PinnedResponse {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
  readonly cut: boolean;
}

/** Sends the request. Rejects with the errors of `node:http`. */
export async function pinnedRequest(asked: PinnedRequest): Promise<PinnedResponse> {
  const response = await begin(asked);
  try {
    const { body, cut } = await readUpTo(response, asked.maxBytes);
    return { status: response.statusCode ?? 0, headers: response.headers, body, cut };
  } finally {
    response.destroy();
  }
}

/** Returns the host name of a URL, without the brackets of an IPv6 address and without a dot at the end. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '').replace(/\.$/, '');
}

function begin({ url, addresses, headers, signal }: PinnedRequest): Promise<IncomingMessage> {
  const options: RequestOptions = {
    method: 'GET',
    hostname: hostOf(url),
    port: url.port,
    path: `${url.pathname}${url.search}`,
    headers: { ...headers, host: url.host },
    agent: false,
    lookup: only(addresses),
    signal,
  };
  return new Promise((resolve, reject) => {
    const request = (url.protocol === 'https:' ? requestHttps : requestHttp)(options);
    request.on('response', resolve).on('error', reject).end();
  });
}

/** Creates a `lookup` function that returns the checked addresses without a DNS request. */
function only(addresses: readonly string[]): LookupFunction {
  const all = addresses.map((address) => ({ address, family: isIP(address) }));
  return (_host, options, callback) => {
    process.nextTick(() => {
      if (options.all === true) callback(null, all);
      else callback(null, all[0]?.address ?? '', all[0]?.family);
    });
  };
}

async function readUpTo(
  response: IncomingMessage,
  maximum: number,
): Promise<{ readonly body: Buffer; readonly cut: boolean }> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > maximum) break;
  }
  return { body: Buffer.concat(chunks).subarray(0, maximum), cut: length > maximum };
}
