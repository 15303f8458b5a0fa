/** Reads what the store has about the tasks with one id: their folders, and this team's index. */
import {
  type DeletingStore,
  type OwnerNote,
  idFolder,
  ownerFolder,
  ownerOfAction,
} from '../../../storage/owner-folder';
import { INDEX_PREFIX, type IndexEntry, indexName, readIndex } from '../../../storage/task-index';
import { type StoredOwner, listOwners } from './stored-owners';

export interface StoredTask {
  /** Also has an empty folder for each run that only the index names. */
  readonly owners: readonly StoredOwner[];
  readonly index: StoredOwner | undefined;
  readonly entries: readonly IndexEntry[];
  /** The actions in the index, by run. */
  readonly actions: ReadonlyMap<string, readonly string[]>;
}

export const NOTHING_STORED: StoredTask = { owners: [], index: undefined, entries: [], actions: new Map() };

export async function readStoredTask(store: DeletingStore, task: OwnerNote): Promise<StoredTask> {
  const { id } = task;
  const listed = await listOwners(store, idFolder(id));
  const owners = listed.filter(({ run }) => !run.startsWith(INDEX_PREFIX));
  const index = listed.find(({ run }) => run === indexName(task));
  if (index === undefined) return { ...NOTHING_STORED, owners };
  const entries = await readIndex(store, index.entries);
  const actions = new Map<string, string[]>();
  for (const entry of entries) {
    const run = entry.kind === 'action' ? ownerOfAction(entry.action)?.run : undefined;
    if (entry.kind !== 'action' || run === undefined) continue;
    if (!actions.has(run)) actions.set(run, []);
    actions.get(run)?.push(entry.action);
  }
  for (const run of actions.keys())
    if (owners.every((owner) => owner.run !== run))
      owners.push({ folder: ownerFolder({ id, run }), run, writtenAt: 0, links: [], teams: [], entries: [] });
  return { owners, index, entries, actions };
}
