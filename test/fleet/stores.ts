/** The store of the fleet: a bucket, or a PostgreSQL database whose password can be rotated. */
import { randomUUID } from 'node:crypto';
import type { ArtifactStore } from '../../src/storage/artifact-store';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { S3ArtifactStore } from '../../src/storage/s3/s3-artifact-store';
import { PostgresServer, runSql } from '../support/postgres-server';
import { RealS3 } from '../support/real-s3';

const WORKER_ROLE = 'fleet_worker';

export type Store = Bucket | Database;

export class Bucket {
  readonly kind = 'bucket';

  private constructor(readonly s3: RealS3) {}

  static async start(): Promise<Bucket> {
    return new Bucket(await RealS3.start());
  }

  get address(): string {
    return `127.0.0.1:${this.s3.port}`;
  }

  /** Returns the variables of a worker that reaches the store at `address`. */
  environment(address: string): Record<string, string> {
    return this.s3.environment('fleet', address);
  }

  open(): ArtifactStore {
    return new S3ArtifactStore(this.s3.bucket('fleet'));
  }

  close(): Promise<void> {
    return this.s3.close();
  }
}

/** The workers have a separate role. The users' client keeps its password. */
export class Database {
  readonly kind = 'postgres';
  private password = randomUUID();

  private constructor(
    private readonly server: PostgresServer,
    private readonly url: string,
  ) {}

  static async start(): Promise<Database> {
    const server = await PostgresServer.start();
    const database = new Database(server, await server.createDatabase());
    await runSql(database.url, `CREATE ROLE ${WORKER_ROLE} SUPERUSER LOGIN PASSWORD '${database.password}'`);
    return database;
  }

  get address(): string {
    return new URL(this.url).host;
  }

  /** Returns the variables of a worker that reaches the store at `address`, with the present password. */
  environment(address: string): Record<string, string> {
    const { pathname } = new URL(this.url);
    return { CADRE_ARTIFACTS: `postgres://${WORKER_ROLE}:${this.password}@${address}${pathname}` };
  }

  open(): ArtifactStore {
    return openArtifacts({ CADRE_ARTIFACTS: this.url });
  }

  /** Changes the workers' password, and ends their connections, which would otherwise stay logged in. */
  async rotatePassword(): Promise<void> {
    this.password = randomUUID();
    await runSql(this.url, `ALTER ROLE ${WORKER_ROLE} PASSWORD '${this.password}'`);
    await runSql(
      this.url,
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${WORKER_ROLE}'`,
    );
  }

  close(): Promise<void> {
    return this.server.close();
  }
}
