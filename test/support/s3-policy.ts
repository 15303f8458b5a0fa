/** Refuses the requests to a bucket that a policy forbids, as S3 does. */
import { type IncomingMessage, createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';

/** `action`: such as `s3:PutObject`. `key`: empty for an action on the bucket. */
export type S3Policy = (action: string, key: string) => boolean;

const ACTIONS: Record<string, string> = {
  GET: 's3:GetObject',
  PUT: 's3:PutObject',
  DELETE: 's3:DeleteObject',
};

/** Returns the action and the key of a request whose path begins with the bucket. */
export function accessOf({ method = '', url = '' }: IncomingMessage): Parameters<S3Policy> {
  const key = decodeURIComponent(url.replace(/\?.*/, '')).split('/').slice(2).join('/');
  return [method === 'GET' && key === '' ? 's3:ListBucket' : (ACTIONS[method] ?? method), key];
}

/** Starts a proxy for the S3 server on the port `target` of this machine. */
export async function startPolicyProxy(target: number, isAllowed: S3Policy) {
  const denied: string[] = [];
  const server = createServer((request, response) => {
    const access = accessOf(request);
    if (!isAllowed(...access)) {
      denied.push(access.join(' '));
      request.resume();
      response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
      return;
    }
    // The signature covers the header `host`, so it stays unchanged.
    const { method, url: path, headers } = request;
    const sent = forward({ host: '127.0.0.1', port: target, method, path, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(sent.on('error', () => response.destroy()));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    port: (server.address() as AddressInfo).port,
    denied,
    async close(): Promise<void> {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
