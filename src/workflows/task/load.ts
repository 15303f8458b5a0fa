import { proxyLocalActivities } from '@temporalio/workflow';
import { LOAD_ACTIVITY } from '../../core/names';
import type { Stored } from '../../core/stored';

type LoadActivities = { [LOAD_ACTIVITY](stored: Stored): Promise<unknown> };

/**
 * Returns a stored value. Loads it with a local activity if the state has only a reference. Fails as
 * ArtifactMissing if no store has it after 5 attempts. Waits while the store is down.
 */
export async function loadStored(stored: Stored, what: string): Promise<unknown> {
  if ('value' in stored) return stored.value;
  const { [LOAD_ACTIVITY]: load } = proxyLocalActivities<LoadActivities>({
    startToCloseTimeout: '10 seconds',
    retry: { initialInterval: 100, maximumInterval: '10 seconds' },
    localRetryThreshold: '5 seconds',
    summary: what,
  });
  return load(stored);
}
