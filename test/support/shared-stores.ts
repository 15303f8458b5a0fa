/** Real servers for the stores that several machines can share. */
import { readDatabaseText } from './database-text';
import { storedText } from './encryption';
import { HAS_POSTGRES, PostgresServer } from './postgres-server';
import { HAS_REAL_S3, RealS3 } from './real-s3';

export interface StoreServer {
  /** The variables of clients and workers. */
  readonly environment: Readonly<Record<string, string>>;
  /** Returns all stored data, for a search. */
  readText(): Promise<string>;
  kill(): Promise<unknown>;
  restart(): Promise<unknown>;
  close(): Promise<unknown>;
}

export async function startBucket(): Promise<StoreServer> {
  const s3 = await RealS3.start();
  return {
    environment: s3.environment('a/b'),
    readText: async () => storedText(s3['folder'].path),
    kill: () => s3.kill(),
    restart: () => s3.restart(),
    close: () => s3.close(),
  };
}

export async function startDatabase(): Promise<StoreServer> {
  const server = await PostgresServer.start();
  const address = await server.createDatabase();
  return {
    environment: { CADRE_ARTIFACTS: address },
    readText: () => readDatabaseText(address),
    kill: () => server.crash(),
    restart: () => server.restart(),
    close: () => server.close(),
  };
}

/** Defines the same tests for each kind of store. Skips a kind whose server cannot be installed. */
export function describeSharedStores(define: (start: () => Promise<StoreServer>) => void): void {
  (HAS_REAL_S3 ? describe : describe.skip)('in a bucket', () => {
    define(startBucket);
  });
  (HAS_POSTGRES ? describe : describe.skip)('in PostgreSQL', () => {
    define(startDatabase);
  });
}
