/** Reads which tasks and batches have a folder in the artifact store. */
import type { ArtifactStore } from '../../../storage/artifact-store';
import {
  type DeletingStore,
  type OwnerNote,
  REHEARSALS_FOLDER,
  linkTarget,
} from '../../../storage/owner-folder';
import { fromRecord } from '../../../storage/records/record-list';
import { INDEX_PREFIX } from '../../../storage/task-index';

export interface StoredOwner {
  readonly folder: string;
  /** Starts with `INDEX_PREFIX` if the folder is an index. */
  readonly run: string;
  /** Time of the last write, in ms since 1970. */
  writtenAt: number;
  /** Names of records and folders that belong to the owner but are stored elsewhere. */
  readonly links: string[];
  /** Names of the notes of the teams that have this batch. */
  readonly teams: string[];
  /** Names of the records of an index. */
  readonly entries: string[];
  /** Name of the first entry of a call journal, which names its writer. */
  firstCall?: string;
}

/** Returns the owners below `folder`. Keeps no name per recorded call in memory. */
export async function listOwners(store: DeletingStore, folder: string): Promise<StoredOwner[]> {
  const owners = new Map<string, StoredOwner>();
  for await (const { name, writtenAt } of store.listRecords(folder)) {
    const [, own, run, rest] = /^(tasks\/[0-9a-f]{32}\/((?:index-)?[0-9a-f-]+))\/(.+)$/.exec(name) ?? [];
    if (own === undefined || run === undefined || rest === undefined) continue;
    const owner = owners.getOrInsert(own, {
      folder: own,
      run,
      writtenAt: 0,
      links: [],
      teams: [],
      entries: [],
    });
    // A rehearsal must not extend the time for which a task is kept.
    if (rest.startsWith(`${REHEARSALS_FOLDER}/`)) continue;
    owner.writtenAt = Math.max(owner.writtenAt, writtenAt);
    const link = linkTarget(name);
    if (run.startsWith(INDEX_PREFIX)) owner.entries.push(name);
    else if (link !== undefined) owner.links.push(link);
    else if (/^teams\/\w+\/note$/.test(rest)) owner.teams.push(name);
    else if (rest.endsWith('/begun-000001')) owner.firstCall = name;
  }
  return [...owners.values()];
}

/** Returns the teams that are known to have written to the folder. */
export async function readNotes(
  store: ArtifactStore,
  { teams, entries, firstCall = entries[0] }: StoredOwner,
): Promise<OwnerNote[]> {
  const notes = await Promise.all(teams.map((name) => store.recall(name)));
  if (notes.length > 0) return notes.flatMap((note) => (note ? fromRecord<OwnerNote>(note) : []));
  const entry = firstCall === undefined ? undefined : await store.recall(firstCall);
  const note = entry && fromRecord<{ owner?: OwnerNote }>(entry).owner;
  return note === undefined ? [] : [note];
}
