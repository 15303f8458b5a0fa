import { CadreError } from '../../core/errors/failures';
import type { ArtifactStore } from '../../storage/artifact-store';
import { locationOf, readStoreId } from '../../storage/store-id';
import { type ActiveWorkers, LISTED_AFTER_STOP } from '../deployment/active-workers';
import { parseIdentity, shortenStoreId } from '../deployment/queue';
import type { TeamRecord } from './team-record';

/**
 * Throws StoreMismatch if `artifacts` is not the record's store yet, and a worker with another store serves the team.
 * A worker whose identity names no store has that of the record. A worker is missed between its admission and its first poll.
 */
export async function refuseOtherStores(
  workers: ActiveWorkers,
  record: TeamRecord | undefined,
  artifacts: ArtifactStore,
): Promise<void> {
  const [recorded, own] = [record?.store, await readStoreId(artifacts)].map((id) => id && shortenStoreId(id));
  if (recorded !== undefined && recorded === own) return;
  const others = await workers.find(({ identity }) => {
    const store = parseIdentity(identity)?.store ?? recorded;
    return store !== undefined && store !== own;
  });
  if (others.length === 0) return;
  throw new CadreError(
    'StoreMismatch',
    `These workers serve the team with another store than ${locationOf(artifacts) ?? 'the store of this process'}: ${others.join(', ')}. Use their store, or stop them first, because work could happen once in each store. ${LISTED_AFTER_STOP}`,
  );
}
