/**
 * Forwards a request to its provider with the real API key, and returns the reply to the caller and for the
 * recording.
 */
import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import type { ProviderAccess } from '../../models/providers/providers';
import { type RecordedReply, keptHeaders, replyBody } from './exchange';
import { secretsOf, withoutSecrets } from './secrets';

export interface Passage {
  readonly access: ProviderAccess;
  readonly method: string;
  /** Path relative to the provider's address, with the query. */
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly secrets: readonly string[];
}

/** Time limit for one request in ms. */
const TIME_LIMIT = 600_000;

/** Request headers that are not forwarded: those of the connection, and the caller's credentials. */
const NOT_PASSED: readonly string[] = [
  'accept-encoding',
  'authorization',
  'connection',
  'content-length',
  'cookie',
  'expect',
  'host',
  'keep-alive',
  'transfer-encoding',
  'x-api-key',
];

/**
 * Forwards a request and returns the reply to record after reading all of it, even if the caller disconnects.
 * Rejects if the provider cannot be reached or the reply is incomplete.
 */
export async function forward(passage: Passage, response: ServerResponse): Promise<RecordedReply> {
  const answer = await ask(passage);
  const { status } = answer;
  const headers = keptHeaders(answer.headers);
  const secrets = [...passage.secrets, ...secretsOf(answer.headers)];
  const text = answer.ok
    ? withoutSecrets(await passOn(answer, headers, response), secrets)
    : withoutSecrets(await answer.text(), secrets);
  // Remove secrets from error replies before the caller sees them, since a provider may repeat an invalid
  // key.
  if (!answer.ok) response.writeHead(status, headers).end(text);
  return { status, headers, body: replyBody(text, headers['content-type']) };
}

function ask({ access, method, target, headers, body }: Passage): Promise<Response> {
  return fetch(`${access.url.replace(/\/+$/, '')}${target}`, {
    method,
    headers: { ...passedHeaders(headers), ...keyHeader(access) },
    ...(body.length === 0 ? {} : { body: new Uint8Array(body) }),
    // A redirect would send the key to another address.
    redirect: 'error',
    signal: AbortSignal.timeout(TIME_LIMIT),
  });
}

/** Passes the body on as it arrives, and returns all of it. Throws TypeError if it is not UTF-8. */
async function passOn(
  { status, body }: Response,
  headers: Readonly<Record<string, string>>,
  response: ServerResponse,
): Promise<string> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let text = '';
  response.writeHead(status, headers);
  for await (const bytes of body ?? []) {
    text += decoder.decode(bytes as Uint8Array, { stream: true });
    if (!response.destroyed) response.write(bytes);
  }
  text += decoder.decode();
  response.end();
  return text;
}

function passedHeaders(headers: IncomingHttpHeaders): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      value === undefined || NOT_PASSED.includes(name) ? [] : [[name, String(value)]],
    ),
  );
}

function keyHeader({ wire, key }: ProviderAccess): Record<string, string> {
  if (key === undefined) return {};
  return wire === 'anthropic' ? { 'x-api-key': key } : { authorization: `Bearer ${key}` };
}
