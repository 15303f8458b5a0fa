/**
 * The folder with the records of one task or batch: `tasks/HASH/RUN`. Workers derive it from an idempotency key.
 * It lets a deletion find the records after Temporal has removed the history.
 */
import type { ArtifactStore, ListedRecord } from './artifact-store';
import { digest } from '../util/digest';

export const OWNERS_FOLDER = 'tasks';
/** The subfolder of an owner with the answers of rehearsals. */
export const REHEARSALS_FOLDER = 'rehearsals';

export type DeletingStore = ArtifactStore &
  Required<Pick<ArtifactStore, 'listRecords' | 'removeRecords' | 'removeRecord'>>;

export function canDelete(store: ArtifactStore): store is DeletingStore {
  return (['listRecords', 'removeRecords', 'removeRecord'] as const).every(
    (name) => store[name] !== undefined,
  );
}

export async function hasRecords(store: DeletingStore, folder: string): Promise<boolean> {
  const records = store.listRecords(folder)[Symbol.asyncIterator]();
  const { done } = await records.next();
  await records.return?.();
  return done !== true;
}

/** Returns the records of a folder, oldest first. */
export async function listByAge(store: DeletingStore, folder: string): Promise<ListedRecord[]> {
  const records: ListedRecord[] = [];
  for await (const record of store.listRecords(folder)) records.push(record);
  return records.sort((a, b) => a.writtenAt - b.writtenAt || a.name.localeCompare(b.name));
}

/** The task or batch that a root belongs to. */
export interface Owner {
  readonly id: string;
  /** The first run id of a task, or the 16 hexadecimal digits in the root of a fork or batch. */
  readonly run: string;
}

/** The team that has written to an owner's folder. Several teams and namespaces may share a store. */
export interface OwnerNote {
  readonly namespace: string;
  readonly cadre: string;
  readonly id: string;
}

/** A root may continue with the number of a row, or with `~` and a rerun. The id may contain `/`. */
const ROOT = /^(.+)\/([0-9a-f]{16}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?:\/\d+)?(?:~[^/]*)?$/s;

/** Returns undefined for roots that no workflow has, as in tests. */
export function ownerOfRoot(root: string): Owner | undefined {
  const [, id, run] = ROOT.exec(root) ?? [];
  return id === undefined || run === undefined ? undefined : { id, run };
}

/** `action`: an idempotency key, `ROOT/STEP/KIND`. A ballot has `/NUMBER` after its step, and a tool adds `/tool-ID`. */
export function ownerOfAction(action: string): Owner | undefined {
  const root = action.replace(/\/[^/]+\/[a-z]+(?:\/tool-[^/]*)*$/, '');
  return ownerOfRoot(root) ?? ownerOfRoot(root.replace(/\/[^/]+$/, ''));
}

/** Returns the folder of all owners with this id. */
export function idFolder(id: string): string {
  return `${OWNERS_FOLDER}/${digest(id, 32)}`;
}

export function ownerFolder({ id, run }: Owner): string {
  return `${idFolder(id)}/${run}`;
}

/**
 * Records that the record or folder `name` belongs to `owner`. Call it before the first write. It is for
 * records whose names must stay the same, because clients and workers of different versions use them.
 */
export async function linkToOwner(
  artifacts: ArtifactStore,
  owner: Owner | undefined,
  name: string,
): Promise<void> {
  if (owner !== undefined)
    await artifacts.record(`${ownerFolder(owner)}/links/${name}/link`, new Uint8Array());
}

const LINKABLE = [
  /^(?:answers|steering|steering\/ids)\/[0-9a-f]+$/,
  /^tenant-knowledge\/[0-9a-f]+\/[0-9a-f]+\/data\/\d+\/readers\/[0-9a-f]+$/,
];

/** Returns the name that a stored object links to, or undefined if it is not a link. */
export function linkTarget(object: string): string | undefined {
  const name = /^tasks\/[^/]+\/[^/]+\/links\/(.+)\/[^/]+$/.exec(object)?.[1];
  return name !== undefined && LINKABLE.some((pattern) => pattern.test(name)) ? name : undefined;
}

/** Returns the name of the note that a team has this batch. Teams that run the same batch share its records. */
export function teamNote(owner: Owner, { namespace, cadre }: Omit<OwnerNote, 'id'>): string {
  const team = digest(`${namespace}\n${cadre}`, 32);
  return `${ownerFolder(owner)}/teams/${team}/note`;
}
