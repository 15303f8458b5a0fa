/** Checks that the buckets of a worker honour conditional writes. Some S3 servers silently ignore them. */
import type { ArtifactStore } from '../artifact-store';
import { lacksCredentials } from './aws-credentials';
import type { EffectLedger } from '../ledger/effect-ledger';
import { S3ArtifactStore } from './s3-artifact-store';
import { S3Ledger } from './s3-ledger';

export type BucketProblem =
  | { readonly kind: 'unsafe'; readonly message: string }
  | { readonly kind: 'unchecked'; readonly message: string; readonly error: Error };

interface Stores {
  readonly artifacts: ArtifactStore;
  readonly ledger: EffectLedger;
}

/** Returns the problems of the stores that are in a bucket. */
export async function checkBuckets({ artifacts, ledger }: Stores): Promise<BucketProblem[]> {
  const stores = [artifacts, ledger].filter(
    (store) => store instanceof S3ArtifactStore || store instanceof S3Ledger,
  );
  // If both have the same location, the ledger's check covers both.
  const distinct = new Map(stores.map((store) => [store.location, store]));
  return (await Promise.all([...distinct.values()].map(checkStore))).flat();
}

/**
 * Checks the buckets of a starting worker. Throws ArtifactsUnavailable or LedgerUnavailable if there are no
 * credentials. Other problems are warnings: an outage passes, and a single worker has no competing writer.
 */
export async function warnOfBuckets(stores: Stores, logger: { warn(message: string): void }): Promise<void> {
  for (const problem of await checkBuckets(stores)) {
    if (problem.kind === 'unchecked' && lacksCredentials(problem.error.cause)) throw problem.error;
    logger.warn(problem.message);
  }
}

async function checkStore(store: S3ArtifactStore | S3Ledger): Promise<BucketProblem[]> {
  try {
    const ignored = await store.ignoredConditions();
    if (ignored.length === 0) return [];
    const risk = store instanceof S3Ledger ? 'an effect can happen twice' : 'a call can be recorded twice';
    const message = `${store.location} ignores ${ignored.join(' and ')} on writes: with several workers, ${risk}. Use a server that supports conditional writes, such as Amazon S3`;
    return [{ kind: 'unsafe', message }];
  } catch (thrown) {
    const error = thrown as Error;
    return [{ kind: 'unchecked', message: `Conditional writes are not checked. ${error.message}`, error }];
  }
}
