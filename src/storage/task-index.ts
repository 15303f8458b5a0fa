/**
 * Lists the data of a task that is outside its folder, so that a deletion finds it without the task's history.
 * The index is in `tasks/HASH/index-TEAM`, and the resumes and rows of a task share it.
 *
 * 1. An entry is written before the data that it leads to, and removed after it. Only the id of a fork and the run of
 *    a child are not known before.
 * 2. Entries have only ids, and no content of the task.
 */
import { digest } from '../util/digest';
import { mapConcurrently } from '../util/map-concurrently';
import type { ArtifactStore } from './artifact-store';
import { owningId } from './copies/copies';
import { type DeletingStore, type OwnerNote, canDelete, idFolder } from './owner-folder';
import { fromRecord, toRecord } from './records/record-list';

export type IndexEntry =
  /** An idempotency key that may have effects in the ledger. */
  | { readonly kind: 'action'; readonly action: string }
  /** A task that an agent of this task has started. `run`: its first run, once the start has succeeded. */
  | { readonly kind: 'child'; readonly id: string; readonly run?: string }
  /** The batch of a map. */
  | { readonly kind: 'map'; readonly id: string }
  | { readonly kind: 'fork'; readonly id: string }
  /** The workflow of a turn's `onTurnEnd`, which is not in the turn's history. */
  | { readonly kind: 'turnHook' }
  /** A folder with failed hooks. */
  | { readonly kind: 'hooks'; readonly folder: string };

/** The content of a record. `owner` shows `prune` to which team the folder belongs. */
type StoredEntry = IndexEntry & { readonly owner: OwnerNote };

export const INDEX_PREFIX = 'index-';
const READS_AT_ONCE = 8;

/** Returns the name of the team's index among the folders of an id. */
export function indexName({ namespace, cadre }: Omit<OwnerNote, 'id'>): string {
  return INDEX_PREFIX + digest(`${namespace}\n${cadre}`, 16);
}

/** Adds `entry` to the index of `task`. Safe to repeat. Does nothing if the store cannot delete. */
export async function addToIndex(
  artifacts: ArtifactStore,
  task: OwnerNote,
  entry: IndexEntry,
): Promise<void> {
  if (!canDelete(artifacts)) return;
  const owner = { namespace: task.namespace, cadre: task.cadre, id: owningId(task.id) };
  await artifacts.record(entryName(task, entry), toRecord({ ...entry, owner } satisfies StoredEntry));
}

export async function isInIndex(
  artifacts: ArtifactStore,
  task: OwnerNote,
  entry: IndexEntry,
): Promise<boolean> {
  return (await artifacts.recall(entryName(task, entry))) !== undefined;
}

function entryName(task: OwnerNote, entry: IndexEntry): string {
  return `${idFolder(owningId(task.id))}/${indexName(task)}/${digest(JSON.stringify(entry), 32)}`;
}

/** `names`: the records of an index. */
export async function readIndex(store: DeletingStore, names: readonly string[]): Promise<IndexEntry[]> {
  const contents = await mapConcurrently(names, READS_AT_ONCE, (name) => store.recall(name));
  return contents.flatMap((content) => (content ? fromRecord<StoredEntry>(content) : []));
}
