/** Reads and removes the copies of artifacts that tasks, threads and batches own. */
import { COPY_OWNERS_FOLDER, type CopyOwner, removeCopy } from '../../../storage/copies/copies';
import type { DeletingStore } from '../../../storage/owner-folder';
import { fromRecord } from '../../../storage/records/record-list';
import { mapConcurrently } from '../../../util/map-concurrently';

export interface StoredCopies {
  readonly key: string;
  readonly artifacts: Set<string>;
  /** False if only a client has written here, and has not started the owner. */
  hasStarted: boolean;
  /** Time of the last write, in ms since 1970. */
  writtenAt: number;
  /** Name of a record that names the owner, preferably one of a worker. */
  note?: string;
}

const REMOVALS_AT_ONCE = 16;

/** Returns the copies of the owner `key`, or of all owners. */
export async function listOwnedCopies(store: DeletingStore, key?: string): Promise<StoredCopies[]> {
  const owners = new Map<string, StoredCopies>();
  const folder = key === undefined ? COPY_OWNERS_FOLDER : `${COPY_OWNERS_FOLDER}/${key}`;
  for await (const { name, writtenAt } of store.listRecords(folder)) {
    const [, own = '', role, hash = ''] = name.split('/');
    const owner = owners.getOrInsertComputed(own, () => ({
      key: own,
      artifacts: new Set(),
      hasStarted: false,
      writtenAt,
    }));
    owner.writtenAt = Math.max(owner.writtenAt, writtenAt);
    owner.hasStarted ||= role === 'made' || role === 'started';
    if (!/^[0-9a-f]{64}$/.test(hash)) continue;
    owner.artifacts.add(`sha256:${hash}`);
    if (owner.note === undefined || role === 'made') owner.note = name;
  }
  return [...owners.values()];
}

export async function readCopyOwner(
  store: DeletingStore,
  { note }: StoredCopies,
): Promise<CopyOwner | undefined> {
  const content = note === undefined ? undefined : await store.recall(note);
  return content && fromRecord<CopyOwner>(content);
}

/** Returns the number of removed records. */
export async function removeOwnedCopies(
  store: DeletingStore,
  { key, artifacts }: StoredCopies,
): Promise<number> {
  const removed = await mapConcurrently([...artifacts], REMOVALS_AT_ONCE, (one) =>
    removeCopy(store, key, one),
  );
  return removed.reduce(
    (sum, count) => sum + count,
    await store.removeRecords(`${COPY_OWNERS_FOLDER}/${key}`),
  );
}
