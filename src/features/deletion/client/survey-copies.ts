/** Decides which copies of artifacts a deletion removes, and which of the artifacts that it has seen stay. */
import { isTurn } from '../../../core/thread/turn-of-task';
import { ownerKeyOf, owningId } from '../../../storage/copies/copies';
import { listCopies, unlessMissing } from '../../../storage/copies/find-copy';
import type { DeletingStore } from '../../../storage/owner-folder';
import { mapConcurrently } from '../../../util/map-concurrently';
import { batchFolder } from '../../batch/core/batch';
import type { BatchClient } from '../../batch/client/batch-index';
import type { Family } from './read-family';
import { type StoredCopies, listOwnedCopies, readCopyOwner } from './stored-copies';

const READS_AT_ONCE = 8;
export const UNOWNED =
  'an earlier release, your own code or a knowledge entry has stored them without an owner, so other tasks may share them';

/** Returns the copies of the families. Without a history, only a note shows that they belong to this team. */
export async function findCopies(
  { temporal, cadre }: BatchClient,
  store: DeletingStore,
  families: readonly Family[],
): Promise<StoredCopies[]> {
  const { namespace } = temporal.options;
  const owners = families.filter(({ id }) => owningId(id) === id);
  const found = await mapConcurrently(owners, READS_AT_ONCE, async ({ id, generations }) => {
    const [copies] = await listOwnedCopies(store, ownerKeyOf({ namespace, id }));
    if (copies === undefined || generations.flat().length > 0 || isTurn(id)) return copies;
    return ((await readCopyOwner(store, copies))?.cadre ?? cadre) === cadre ? copies : undefined;
  });
  return found.filter((copies) => copies !== undefined);
}

/** Returns the record with which a team leaves its copies to the last team that has the batch. */
export function leftCopiesRecord(root: string, key: string): string {
  return `${batchFolder(root)}/left-copies/${key}`;
}

/** Returns the copies that other teams have left when they deleted the batch. */
export async function findLeftCopies(store: DeletingStore, root: string): Promise<StoredCopies[]> {
  const found: StoredCopies[] = [];
  for await (const { name } of store.listRecords(`${batchFolder(root)}/left-copies`))
    found.push(...(await listOwnedCopies(store, name.slice(name.lastIndexOf('/') + 1))));
  return found;
}

/** Returns those of `artifacts` that no task, thread or batch owns. */
export async function findUnowned(
  { artifacts: store }: BatchClient,
  artifacts: Iterable<string>,
  own: readonly StoredCopies[],
): Promise<string[]> {
  const others = [...artifacts].filter((artifact) => own.every((copies) => !copies.artifacts.has(artifact)));
  const isOwned = await mapConcurrently(others, READS_AT_ONCE, async (artifact) => {
    for await (const _owner of listCopies(store, artifact)) return true;
    return false;
  });
  return others.filter((_, index) => !isOwned[index]);
}

/** Returns the artifacts of the `removed` copies that are still readable, although no owner has a copy. */
export async function findRemaining(
  client: BatchClient,
  removed: readonly StoredCopies[],
): Promise<string[]> {
  const { artifacts: store } = client;
  const lost = await findUnowned(client, new Set(removed.flatMap(({ artifacts }) => [...artifacts])), []);
  const starts = await mapConcurrently(lost, READS_AT_ONCE, (artifact) => {
    const reference = { artifact, bytes: Number.MAX_SAFE_INTEGER };
    return (store.preview?.(reference, 1) ?? store.get(reference)).catch(unlessMissing);
  });
  return lost.filter((_, index) => starts[index] !== undefined);
}
