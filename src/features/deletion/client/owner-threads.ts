/** Reads the raw index of an owner. Unlike `client.threads`, it also has the threads that never accepted a message. */
import type { TaskScope } from '../../../core/task/task-scope';
import type { DeletingStore } from '../../../storage/owner-folder';
import {
  type Announcement,
  announcementOf,
  deletionMarkOf,
  keyOfListing,
  threadsFolderOf,
} from '../../../storage/thread/owner-index';
import { JsonRecord, Transcript } from '../../../storage/thread/thread-store';
import { listTenants } from '../../../storage/thread/thread-tenants';
import { readTurnScopes } from '../../../storage/thread/turn-scopes';
import type { BatchClient } from '../../batch/client/batch-index';
import { openTenants } from '../../thread/client/thread-access';
import { readHold } from '../../thread/client/thread-hold';

export interface OwnerThread {
  /** Undefined if a deletion has removed the thread since it was listed. */
  readonly id: string | undefined;
  readonly key: string;
  /** Name of its record in the index. */
  readonly listing: string;
  /** True if another writer has become its owner first. */
  readonly isForeign: boolean;
  readonly isHeld: boolean;
  /** The contexts and tenants of its turns. */
  readonly scopes: readonly TaskScope[];
  readonly tenants: readonly string[];
}

/** Returns the names of the owner's listings, including those that have only an announcement or a deletion mark. */
export async function listOwnerThreads(
  { temporal, cadre }: BatchClient,
  store: DeletingStore,
  owner: string,
): Promise<string[]> {
  const listings = new Set<string>();
  const folder = threadsFolderOf({ namespace: temporal.options.namespace, cadre }, owner);
  for await (const { name } of store.listRecords(folder)) {
    const [listing] = /^.+\/[0-9a-f]{32}(?=$|\.(?:announced|deleting)$)/.exec(name) ?? [];
    if (listing !== undefined) listings.add(listing);
  }
  return [...listings].sort();
}

export async function readOwnerThread(
  client: BatchClient,
  store: DeletingStore,
  owner: string,
  listing: string,
): Promise<OwnerThread> {
  const key = keyOfListing(listing);
  const [listed, announced, stored = owner, settled, { isHeld }] = await Promise.all([
    new JsonRecord<string>(store, listing).read(),
    new JsonRecord<Announcement>(store, announcementOf(listing)).read(),
    new Transcript(store, key).owner.read(),
    openTenants(client, key).record.read(),
    readHold(client, key),
  ]);
  const isForeign = stored !== owner;
  const scopes = isForeign ? [] : await readTurnScopes(store, key);
  const tenants = isForeign ? [] : (settled ?? listTenants([announced, ...scopes]));
  return {
    id: listed ?? announced?.thread,
    key,
    listing,
    isForeign,
    isHeld,
    scopes,
    tenants,
  };
}

/** Removes the entries that a deletion cannot find, because the thread has not stored `owner` as its owner. */
export async function removeFromIndex(
  store: DeletingStore,
  { id, key, listing }: { readonly id: string; readonly key: string; readonly listing: string },
  owner: string,
): Promise<void> {
  const isOwned = async (): Promise<boolean> => (await new Transcript(store, key).owner.read()) === owner;
  if (await isOwned()) return;
  for (const name of [announcementOf(listing), deletionMarkOf(listing), listing])
    await store.removeRecord(name);
  // A writer may have started the thread again between the check and the removal.
  if (await isOwned()) await new JsonRecord<string>(store, listing).write(id);
}
