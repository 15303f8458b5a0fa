import type { Client } from 'pg';
import type { Database } from '../postgres/database';
import { isPooled } from '../postgres/is-pooled';

/** Time in ms without a new connection after one has failed. */
const RETRY_INTERVAL = 5000;

/** Streams share 256 channels, so a connection never needs to leave one. */
export function channelOf({ schema }: Database, stream: string): string {
  return `${schema.slice(1, -1)}_stream_${stream.slice(0, 2)}`;
}

interface Session {
  readonly client: Client;
  /** True for a channel once the server has confirmed it. */
  readonly channels: Map<string, boolean>;
  lastCommand: Promise<void>;
}

/** One connection for notifications. It reports no failure, because readers also poll. */
export class PostgresListener {
  private session: Session | undefined;
  private connectAfter = 0;

  constructor(
    private readonly database: Database,
    private readonly wake: (channel: string) => void,
  ) {}

  /** Starts to listen if necessary. Returns true if the channel is already active. */
  listen(channel: string): boolean {
    if (performance.now() < this.connectAfter) return false;
    const session = (this.session ??= this.open());
    const { client, channels } = session;
    if (channels.has(channel)) return channels.get(channel) === true;
    channels.set(channel, false);
    session.lastCommand = session.lastCommand.then(async () => {
      await client.query(`LISTEN ${client.escapeIdentifier(channel)}`);
      channels.set(channel, true);
      // Appends before this moment have sent no notification to this connection.
      this.wake(channel);
    });
    session.lastCommand.catch(() => this.drop(client, RETRY_INTERVAL));
    return false;
  }

  close(): void {
    this.session?.client.end().catch(() => undefined);
    this.session = undefined;
  }

  private open(): Session {
    const client = this.database.makeClient();
    client.on('notification', ({ channel }) => this.wake(channel));
    client.on('error', () => this.drop(client, RETRY_INTERVAL));
    return { client, channels: new Map(), lastCommand: this.connect(client) };
  }

  private async connect(client: Client): Promise<void> {
    await client.connect();
    // The poller's timer keeps the process alive while a reader waits. The driver's types lack this method.
    (client as Client & { unref?: () => void }).unref?.();
    // `LISTEN` would stay active on a connection that other clients get.
    if (await isPooled(client)) this.drop(client, Infinity);
  }

  private drop(client: Client, pause: number): void {
    if (this.session?.client !== client) return;
    this.connectAfter = performance.now() + pause;
    this.close();
  }
}
