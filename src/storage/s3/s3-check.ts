/** Checks that the buckets of a worker honour conditional writes. Some S3 servers ignore them, and some refuse them all. */
import { CadreError, isCadreError } from '../../core/errors/failures';
import { outageOf } from '../../core/errors/store-outage';
import { pause } from '../../util/waiting';
import type { ArtifactStore } from '../artifact-store';
import { lacksCredentials } from './aws-credentials';
import type { EffectLedger } from '../ledger/effect-ledger';
import { S3ArtifactStore } from './s3-artifact-store';
import { S3Ledger } from './s3-ledger';

/** Pause in ms before the next check of a bucket that is down. */
const RETRY_PAUSE = 2000;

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

/** The check of a starting worker's buckets. The worker takes no work before it has passed. */
export class StartingBucketCheck {
  private outage: string | undefined;

  constructor(
    private readonly stores: Stores,
    private readonly log: { warn(message: string): void; error(message: string): void },
  ) {}

  /** False if a bucket was down at the last check. */
  get hasPassed(): boolean {
    return this.outage === undefined;
  }

  /**
   * Throws as {@link checkBuckets} does, and ArtifactsUnavailable or LedgerUnavailable if there are no credentials. A
   * refused permission only causes a warning, because a policy may allow just the folders that the team uses.
   */
  async run(): Promise<void> {
    const unchecked = await checkBuckets(this.stores);
    for (const { error } of unchecked) if (lacksCredentials(error.cause)) throw error;
    this.outage = unchecked.find(({ error }) => outageOf(error) !== undefined)?.error.message;
    if (this.hasPassed) for (const { message } of unchecked) this.log.warn(message);
  }

  /** Repeats a check that has met an outage, until it passes or `signal` aborts. */
  async finish(signal: AbortSignal): Promise<void> {
    for (let tries = 0; !this.hasPassed && !signal.aborted; tries += 1) {
      if (tries === 1)
        this.log.error(`The worker takes no work until it has checked its bucket. ${this.outage}`);
      if (tries > 0) await pause(RETRY_PAUSE, signal);
      if (!signal.aborted) await this.run();
    }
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
