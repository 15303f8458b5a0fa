/** Checks that the buckets of a worker honour conditional writes. Some S3 servers ignore them, and some refuse them all. */
import { CadreError, isCadreError } from '../../core/errors/failures';
import type { ArtifactStore } from '../artifact-store';
import { lacksCredentials } from './aws-credentials';
import type { EffectLedger } from '../ledger/effect-ledger';
import { S3ArtifactStore } from './s3-artifact-store';
import { S3Ledger } from './s3-ledger';

/** A bucket that could not be checked, such as during an outage. */
export interface UncheckedBucket {
  readonly message: string;
  readonly error: Error;
}

interface Stores {
  readonly artifacts: ArtifactStore;
  readonly ledger: EffectLedger;
}

/** Checks the stores that are in a bucket. Throws ConfigInvalid if one ignores or refuses conditional writes. */
export async function checkBuckets({ artifacts, ledger }: Stores): Promise<UncheckedBucket[]> {
  const stores = [artifacts, ledger].filter(
    (store) => store instanceof S3ArtifactStore || store instanceof S3Ledger,
  );
  // If both have the same location, the ledger's check covers both.
  const distinct = new Map(stores.map((store) => [store.location, store]));
  return (await Promise.all([...distinct.values()].map(checkStore))).flat();
}

/**
 * Checks the buckets of a starting worker, and warns of those that cannot be reached. Throws as {@link checkBuckets}
 * does, and ArtifactsUnavailable or LedgerUnavailable if there are no credentials.
 */
export async function warnOfBuckets(stores: Stores, logger: { warn(message: string): void }): Promise<void> {
  for (const { message, error } of await checkBuckets(stores)) {
    if (lacksCredentials(error.cause)) throw error;
    logger.warn(message);
  }
}

async function checkStore(store: S3ArtifactStore | S3Ledger): Promise<UncheckedBucket[]> {
  let ignored: readonly string[];
  try {
    ignored = await store.ignoredConditions();
  } catch (thrown) {
    if (isCadreError(thrown) && thrown.type === 'ConfigInvalid') throw thrown;
    const error = thrown as Error;
    return [{ message: `Conditional writes are not checked. ${error.message}`, error }];
  }
  if (ignored.length === 0) return [];
  const risk = store instanceof S3Ledger ? 'an effect could happen twice' : 'a call could be recorded twice';
  throw new CadreError(
    'ConfigInvalid',
    `${store.location} ignores ${ignored.join(' and ')} on writes, so ${risk}. Use PostgreSQL, or a server that supports conditional writes, such as Amazon S3`,
  );
}
