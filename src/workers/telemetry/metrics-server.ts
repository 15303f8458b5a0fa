/** Serves `/metrics`, `/healthz` and `/readyz` on one port. The SDK's exporter cannot add paths to its own. */
import { once } from 'node:events';
import { type IncomingMessage, type Server, createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { CadreError } from '../../core/errors/failures';
import type { MetricsAddress } from './metrics-address';

export interface MetricsServerOptions extends MetricsAddress {
  /** `HOST:PORT` of the SDK's Prometheus exporter. */
  readonly exporter: string;
  /** Returns the reason why the worker is not ready, or undefined if it is. Never rejects. */
  readonly unready: () => Promise<string | undefined>;
}

type Answer = readonly [status: number, body: string | Buffer, type?: string | undefined];

/** In ms. */
const EXPORTER_TIMEOUT = 5000;

export class MetricsServer {
  private constructor(private readonly server: Server) {}

  /** Throws ConfigInvalid if the address is in use or not of this machine. */
  static async listen(options: MetricsServerOptions): Promise<MetricsServer> {
    const server = createServer((request, response) => {
      void answer(request, options).then(([status, body, type = 'text/plain; charset=utf-8']) => {
        const allow = status === 405 ? { allow: 'GET, HEAD' } : {};
        response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store', ...allow }).end(body);
      });
    });
    const { host, port } = options;
    try {
      await once(server.listen({ host, port }).unref(), 'listening');
    } catch (cause) {
      const message = `Cannot serve metrics on port ${port}: ${(cause as Error).message}. Choose another address`;
      throw new CadreError('ConfigInvalid', message, { cause });
    }
    return new MetricsServer(server);
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.server.close(() => resolve());
      this.server.closeAllConnections();
    });
  }
}

async function answer({ method, url = '' }: IncomingMessage, options: MetricsServerOptions): Promise<Answer> {
  if (method !== 'GET' && method !== 'HEAD') return [405, 'Expected GET\n'];
  const [path] = url.split('?', 1);
  if (path === '/healthz') return [200, 'ok\n'];
  if (path === '/metrics')
    return scrape(options.exporter).catch((): Answer => [503, "Temporal's exporter does not answer\n"]);
  if (path !== '/readyz') return [404, 'Expected /metrics, /healthz or /readyz\n'];
  const reason = await options.unready();
  return reason === undefined ? [200, 'ok\n'] : [503, `${reason}\n`];
}

async function scrape(exporter: string): Promise<Answer> {
  const address = exporter.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace(/^\[::\]:/, '[::1]:');
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { agent: false, signal: AbortSignal.timeout(EXPORTER_TIMEOUT) };
    get(`http://${address}/metrics`, options, resolve).on('error', reject);
  });
  return [response.statusCode ?? 503, await buffer(response), response.headers['content-type']];
}
