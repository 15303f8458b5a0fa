import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { BUCKET, CREDENTIALS, freePort } from '../../../examples/fleet/s3-server';
import { startRedis } from '../../../scripts/redis-server';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { assertNever } from '../../../src/core/values/json';
import { addressOf, listen } from '../../../src/testing/loopback';
import type { ControllerOptions } from '../../../src/workers/local-server/settings';
import type { Cli, CliProcess } from '../cli';
import { RealS3 } from '../real-s3';
import { TemporaryFolder } from '../temporary-folder';
import { type Findings, type Stored, findSecrets } from './find-secrets';
import { Postgres } from './postgres';
import { Prometheus } from './prometheus';
import { bucketContents, databaseContents, redisContents } from './store-contents';
import { type TemporalServer, startTemporal } from './temporal-server';

export const STORES = ['database', 'bucket', 'redis'] as const;
export const PLACES = [...STORES, 'logs', 'metrics', 'spans'] as const;
export type Place = (typeof PLACES)[number];

export interface StackOptions {
  /** True: no key, no metrics and no traces, as in a control run. */
  readonly plain: boolean;
  readonly controller?: ControllerOptions;
}

interface Parts {
  readonly postgres: Postgres;
  readonly temporal: TemporalServer;
  readonly s3: RealS3;
  readonly redisUrl: string;
  readonly prometheus: Prometheus;
  readonly collectorUrl: string;
  /** The requests of the workers' trace exporters. */
  readonly spans: readonly Stored[];
}

/** A production set-up on 127.0.0.1: Temporal on PostgreSQL with mTLS, S3, Redis, Prometheus and a trace collector. */
export class RealStack {
  /** The variables of clients and workers. */
  readonly environment: Readonly<Record<string, string>>;
  /** Additional variables of workers and functions. */
  readonly workerEnvironment: Readonly<Record<string, string>>;
  readonly workers = 2;
  /** The metrics ports of the running workers. */
  readonly metricsPorts = new Set<number>();
  private readonly started: CliProcess[] = [];
  private readonly clients: CadreClient[] = [];

  private constructor(
    readonly parts: Parts,
    private readonly plain: boolean,
    private readonly stops: Stops,
  ) {
    this.environment = {
      ...parts.temporal.environment,
      CADRE_ARTIFACTS: `s3://${BUCKET}/stack?endpoint=http://127.0.0.1:${parts.s3.port}`,
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
      CADRE_STREAMS: parts.redisUrl,
      CADRE_ENCRYPTION_KEYS: plain ? '' : `first:${randomBytes(32).toString('base64')}`,
    };
    const traces = { OTEL_EXPORTER_OTLP_ENDPOINT: parts.collectorUrl, OTEL_BSP_SCHEDULE_DELAY: '200' };
    this.workerEnvironment = { LOG_LEVEL: 'INFO', ...(plain ? {} : traces) };
  }

  static async start({ plain, controller }: StackOptions): Promise<RealStack> {
    const stops: Stops = [];
    try {
      return new RealStack(await startParts(stops, controller), plain, stops);
    } catch (error) {
      await stopAll(stops);
      throw error;
    }
  }

  /** Connects like a user's program, with the variables of this process. It sets them first. */
  async client(cadre: string): Promise<CadreClient> {
    Object.assign(process.env, this.environment);
    const client = await CadreClient.connect({ cadre });
    this.clients.push(client);
    return client;
  }

  /** Starts two workers, which Prometheus scrapes. `cli` must have both environments. */
  async startWorkers(cli: Cli, config: string): Promise<CliProcess[]> {
    return [await this.startWorker(cli, config), await this.startWorker(cli, config)];
  }

  /** Searches a place. Throws if it is empty. */
  async search(place: Place, secrets: Readonly<Record<string, string>>): Promise<Findings> {
    return findSecrets(await this.contents(place), secrets);
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
    await stopAll(this.stops);
  }

  private async startWorker(cli: Cli, config: string): Promise<CliProcess> {
    const port = await freePort();
    const worker = await cli.worker('--config', config, ...(this.plain ? [] : ['--metrics', `${port}`]));
    this.started.push(worker);
    if (this.plain) return worker;
    const update = (): void => this.parts.prometheus.scrape([...this.metricsPorts]);
    this.metricsPorts.add(port);
    update();
    worker.child.once('exit', () => this.metricsPorts.delete(port) && update());
    return worker;
  }

  private async contents(place: Place): Promise<AsyncIterable<Stored> | Iterable<Stored>> {
    const { postgres, temporal, s3, redisUrl, prometheus, spans } = this.parts;
    switch (place) {
      case 'database':
        return databaseContents(postgres);
      case 'bucket':
        return bucketContents(s3.port);
      case 'redis':
        return redisContents(redisUrl);
      case 'logs':
        return [...this.started.map((worker) => logOf('worker', worker)), logOf('server', temporal.process)];
      case 'metrics':
        await prometheus.scraped([...this.metricsPorts]);
        return (await prometheus.series()).map((labels) => ({
          name: 'series',
          content: Buffer.from(JSON.stringify(labels)),
        }));
      case 'spans':
        return spans;
    }
    return assertNever(place);
  }
}

function logOf(name: string, { stdout, stderr }: CliProcess): Stored {
  return { name, content: Buffer.from(`${stdout}${stderr}`) };
}

/** The functions that stop the parts, in the order of their start. */
type Stops = (() => unknown)[];

async function stopAll(stops: Stops): Promise<void> {
  for (const stop of stops.splice(0).toReversed()) await stop();
}

async function startParts(stops: Stops, controller: ControllerOptions | undefined): Promise<Parts> {
  const folder = new TemporaryFolder();
  stops.push(() => folder.remove());
  const postgres = await Postgres.create();
  stops.push(() => postgres.close());
  await postgres.start();
  const temporal = await startTemporal(postgres, folder, controller);
  stops.push(() => temporal.process.stop());
  const s3 = await RealS3.start();
  stops.push(() => s3.close());
  const redis = await startRedis();
  stops.push(() => redis.kill());
  const prometheus = await Prometheus.start(folder);
  stops.push(() => prometheus.close());
  const collector = await listen();
  stops.push(() => collector.close().closeAllConnections());
  const spans: Stored[] = [];
  collector.on('request', (request, response) => {
    const keep = (content: Buffer): void => {
      const type = request.headers['content-type'] ?? '';
      if (request.method !== 'POST' || request.url !== '/v1/traces')
        return void response.writeHead(404).end();
      spans.push({ name: request.url, content });
      response.writeHead(200, { 'content-type': type }).end(type.includes('json') ? '{}' : '');
    };
    buffer(request).then(keep, () => response.destroy());
  });
  return {
    postgres,
    temporal,
    s3,
    redisUrl: redis.url,
    prometheus,
    collectorUrl: addressOf(collector),
    spans,
  };
}
