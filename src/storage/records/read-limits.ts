import type { ArtifactStore } from '../artifact-store';
import { isPostgresStore } from '../postgres/postgres-artifact-store';

interface ReadLimits {
  /** Number of existing records to read at once. */
  readonly atOnce: number;
  /** Number of records that a search reads at once, although most may not exist. */
  readonly guesses: number;
}

/** PostgreSQL answers concurrent reads with one statement. In other stores, each read is a request. */
export function readLimitsOf(store: ArtifactStore): ReadLimits {
  return isPostgresStore(store) ? { atOnce: 1000, guesses: 8 } : { atOnce: 32, guesses: 1 };
}
