import type { IncomingMessage, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

/** Answers a request of Node's server with a handler of the Fetch API. Rejects if the connection closes early. */
export async function serveFetch(
  handle: (request: Request) => Promise<Response>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  const { method = 'GET', url = '/', headers } = request;
  const answer = await handle(
    new Request(`http://${headers.host}${url}`, {
      method,
      headers: readHeaders(request),
      signal: gone.signal,
      ...(method === 'POST' && { body: request.iterator({ destroyOnReturn: false }), duplex: 'half' }),
    }),
  );
  // A browser reads a refusal only after it has sent everything.
  request.removeAllListeners('readable').resume();
  response.writeHead(answer.status, Object.fromEntries(answer.headers)).flushHeaders();
  if (answer.body === null) response.end();
  else await pipeline(Readable.fromWeb(answer.body), response);
}

function readHeaders({ headersDistinct }: IncomingMessage): Headers {
  const headers = new Headers();
  for (const [name, values = []] of Object.entries(headersDistinct)) {
    for (const value of values) headers.append(name, value);
  }
  return headers;
}
