/** The threads of each owner. An owner has its own folder, so a list reads no records of others. */
import { hashOf } from '../../core/thread/turn';

export const THREAD_OWNERS_FOLDER = 'thread-owners';

export interface Team {
  readonly namespace: string;
  readonly cadre: string;
}

export function threadsFolderOf({ namespace, cadre }: Team, owner: string): string {
  return `${THREAD_OWNERS_FOLDER}/${hashOf([namespace, cadre, owner])}`;
}

/**
 * The first record that a writer stores for an owner's thread. It leads an erasure to the remains of a writer that dies.
 * Lists ignore it, because the thread may turn out to have another owner.
 */
export interface Announcement {
  readonly thread: string;
  readonly tenant?: string;
}

/** Returns the name of the {@link Announcement} for the result of {@link ownedThreadRecord}. */
export function announcementOf(listing: string): string {
  return `${listing}.announced`;
}

/** Returns the name of the record with the id of the thread `key`. */
export function ownedThreadRecord(team: Team, owner: string, key: string): string {
  return `${threadsFolderOf(team, owner)}/${key}`;
}

/** Returns the name of the record that marks the deletion of a listed thread. See `deletion-mark.ts`. */
export function deletionMarkOf(listing: string): string {
  return `${listing}.deleting`;
}

export function keyOfListing(listing: string): string {
  return listing.slice(listing.lastIndexOf('/') + 1);
}
