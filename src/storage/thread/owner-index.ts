/** The threads of each owner. An owner has its own folder, so a list reads no records of others. */
import { hashOf } from '../../core/thread/turn';

export const THREAD_OWNERS_FOLDER = 'thread-owners';

interface Team {
  readonly namespace: string;
  readonly cadre: string;
}

export function threadsFolderOf({ namespace, cadre }: Team, owner: string): string {
  return `${THREAD_OWNERS_FOLDER}/${hashOf([namespace, cadre, owner])}`;
}

/** Returns the name of the record with the id of the thread `key`. */
export function ownedThreadRecord(team: Team, owner: string, key: string): string {
  return `${threadsFolderOf(team, owner)}/${key}`;
}
