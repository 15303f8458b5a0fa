import { isIP } from 'node:net';
import type { createClient } from '@redis/client';
import { codeOf } from '../../core/errors/error-code';
import { CadreError } from '../../core/errors/failures';
import { checkPeerVersion } from '../../util/peer-version';

export type RedisClient = ReturnType<typeof createClient>;

/** Time limit in ms for connecting and for each command. A frozen server never answers. */
const TIME_LIMIT = 3000;

/** A connection that opens on first use, and again after it was lost. It does not keep the process alive. */
export class RedisConnection {
  private client: Promise<RedisClient> | undefined;

  constructor(private readonly url: string) {}

  /** Runs commands. After a failure, the next call uses a new connection. */
  async use<Result>(work: (client: RedisClient) => Promise<Result>): Promise<Result> {
    const opening = (this.client ??= this.open());
    try {
      const client = await opening;
      return await withinLimit(() => work(client));
    } catch (error) {
      if (this.client === opening) await this.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    const { client } = this;
    this.client = undefined;
    await client?.then((open) => open.destroy()).catch(() => undefined);
  }

  private async open(): Promise<RedisClient> {
    checkPeerVersion('@redis/client', 'CADRE_STREAMS', 'ConfigInvalid');
    const { createClient } = await import(/* webpackIgnore: true */ '@redis/client').catch(notInstalled);
    const client: RedisClient = createClient({
      url: this.url,
      socket: { reconnectStrategy: false, ...serverNameOf(this.url) },
    });
    // Commands report the error. An event without a listener would end the process.
    client.on('error', () => undefined).unref();
    await withinLimit(() => client.connect()).catch((error: unknown) => {
      if (client.isOpen) client.destroy();
      throw error;
    });
    return client;
  }
}

/** Returns the TLS options that send the host's name (SNI), by which some providers route. SNI allows no IP address. */
function serverNameOf(url: string): { tls: true; servername: string } | undefined {
  const { protocol, hostname } = new URL(url);
  const isAddress = hostname.startsWith('[') || isIP(hostname) !== 0;
  return protocol === 'rediss:' && !isAddress
    ? { tls: true, servername: hostname.replace(/\.$/, '') }
    : undefined;
}

function withinLimit<Result>(work: () => Promise<Result>): Promise<Result> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<Result>((resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`Redis did not answer within ${TIME_LIMIT} ms`)), TIME_LIMIT);
    work().then(resolve, reject);
  }).finally(() => clearTimeout(timer));
}

function notInstalled(cause: unknown): never {
  if (!codeOf(cause).endsWith('MODULE_NOT_FOUND')) throw cause;
  const message = 'CADRE_STREAMS requires the package @redis/client: npm install @redis/client';
  throw new CadreError('ConfigInvalid', message, { cause });
}
