import { activityInfo } from '@temporalio/activity';
import { toApplicationFailure } from '../core/failure-info';
import { outageOf } from '../core/store-outage';
import type { Stored } from '../core/stored';
import type { ArtifactStore } from '../storage/artifact-store';
import { load } from '../storage/stored-values';

/**
 * Local activity that reads a value from the artifact store for workflow code. Fails with ArtifactMissing.
 */
export type LoadActivity = (stored: Stored) => Promise<unknown>;

/** Attempts after which a failure is final, unless the store is down. */
const ATTEMPTS_MAXIMUM = 5;

export function loadActivity(artifacts: ArtifactStore): LoadActivity {
  return async (stored) => {
    try {
      return await load(artifacts, stored);
    } catch (error) {
      const failure = toApplicationFailure(error);
      const isLast = outageOf(error) === undefined && activityInfo().attempt >= ATTEMPTS_MAXIMUM;
      throw isLast ? Object.assign(failure as object, { nonRetryable: true }) : failure;
    }
  };
}
