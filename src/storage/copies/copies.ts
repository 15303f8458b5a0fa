/**
 * The copies of artifacts that one task, thread or batch owns. `owners/KEY` lists them for its deletion.
 *
 * 1. The list gets its entry before the copy is written, so no copy is without an owner.
 * 2. A client's entries are `given`, and a worker's are `made`. An owner with neither `made` nor `started` never ran.
 */
import { randomBytes } from 'node:crypto';
import { originalId } from '../../core/naming/names';
import { parseRowId } from '../../core/task/rows';
import type { ArtifactReference } from '../../core/values/stored';
import { digest } from '../../util/digest';
import { referenceOf } from '../artifact-path';
import type { ArtifactStore } from '../artifact-store';
import { canDelete } from '../owner-folder';
import { toRecord } from '../records/record-list';
import { copyFolder, copyRecord, listCopies, recallIntact } from './find-copy';
import { isCadreError } from '../../core/errors/failures';

export const COPY_OWNERS_FOLDER = 'owners';

export interface CopyOwner {
  readonly namespace: string;
  /** Absent if the writer does not know the team. */
  readonly cadre?: string;
  /** The workflow id of the task, thread or batch. */
  readonly id: string;
}

/** Number of other owners after which the search for an own copy ends. */
const LISTED_MAXIMUM = 500;
const UPLOAD_PREFIX = 'upload-';
const ARTIFACT_ID = /^sha256:[0-9a-f]{64}$/;

/** Returns the id of the task or batch that owns the data of the task `id`. */
export function owningId(id: string): string {
  return parseRowId(originalId(id))?.batch ?? originalId(id);
}

export function ownerKeyOf({ namespace, id }: CopyOwner): string {
  return digest(`${namespace}\n${owningId(id)}`, 32);
}

/** Returns true for an owner that holds files only until a task takes them over. */
export function isUploadKey(key: string): boolean {
  return key.startsWith(UPLOAD_PREFIX);
}

export class Copies {
  private readonly key: string;

  /** `owner`: absent for an upload whose task is not known yet. */
  constructor(
    private readonly store: ArtifactStore,
    private readonly role: 'given' | 'made',
    private readonly owner?: CopyOwner,
  ) {
    this.key = owner === undefined ? UPLOAD_PREFIX + randomBytes(16).toString('hex') : ownerKeyOf(owner);
  }

  async put(content: Uint8Array): Promise<ArtifactReference> {
    const { store, key, owner } = this;
    if (!canDelete(store)) return store.put(content);
    const reference = await referenceOf(content);
    const note = owner === undefined ? {} : { ...owner, id: owningId(owner.id) };
    await store.record(`${COPY_OWNERS_FOLDER}/${key}/${this.role}/${hashOf(reference)}`, toRecord(note));
    const name = copyRecord(reference.artifact, key);
    const stored = await store.record(name, content).catch(unlessDamaged);
    if (stored !== undefined && Buffer.compare(stored, content) === 0) return reference;
    // Writing the content again repairs a damaged copy.
    await store.removeRecord?.(name);
    await store.record(name, content);
    return reference;
  }

  /** Returns the content, and makes a copy if only other owners have one. Throws ArtifactMissing. */
  async get(reference: ArtifactReference): Promise<Uint8Array> {
    if (!canDelete(this.store)) return this.store.get(reference);
    const name = copyRecord(reference.artifact, this.key);
    const own = await recallIntact(this.store, name, reference.artifact).catch(unlessDamaged);
    return own ?? (await this.takeOver(reference)) ?? this.store.get(reference);
  }

  /**
   * Makes a copy of an artifact that only other owners have, and takes it over from uploads. Artifacts without an owner
   * are never deleted, so they need no copy.
   */
  async adopt(reference: ArtifactReference): Promise<void> {
    // A client may have uploaded the content again, so it looks for uploads even if the owner has a copy.
    if (this.role === 'made' && (await this.hasCopy(reference))) return;
    await this.takeOver(reference);
  }

  private async hasCopy({ artifact }: ArtifactReference): Promise<boolean> {
    if (!canDelete(this.store) || !ARTIFACT_ID.test(artifact)) return false;
    for await (const { name } of this.store.listRecords(copyFolder(artifact, this.key)))
      if (name === copyRecord(artifact, this.key)) return true;
    return false;
  }

  /** Lists the owners of an artifact. Returns its content if it has made a copy. */
  private async takeOver(reference: ArtifactReference): Promise<Uint8Array | undefined> {
    const { store } = this;
    if (!canDelete(store) || !ARTIFACT_ID.test(reference.artifact)) return undefined;
    const owners: string[] = [];
    for await (const key of listCopies(store, reference.artifact))
      if (owners.push(key) >= LISTED_MAXIMUM) break;
    const content = owners.length === 0 || owners.includes(this.key) ? undefined : await store.get(reference);
    if (content !== undefined) await this.put(content);
    // Without the right to delete, the upload stays until `prune` removes it.
    for (const key of owners.filter(isUploadKey))
      await removeCopy(store, key, reference.artifact).catch(() => undefined);
    return content;
  }

  /** Notes that the owner exists, so that `prune` never takes its copies for an unused upload. */
  async markStarted(): Promise<void> {
    if (canDelete(this.store))
      await this.store.record(`${COPY_OWNERS_FOLDER}/${this.key}/started`, new Uint8Array());
  }
}

/** Removes the copy before its entry, so that an interrupted removal can be repeated. Returns the number of copies. */
export async function removeCopy(store: ArtifactStore, ownerKey: string, artifact: string): Promise<number> {
  const removed = (await store.removeRecords?.(copyFolder(artifact, ownerKey))) ?? 0;
  if (isUploadKey(ownerKey))
    await store.removeRecord?.(`${COPY_OWNERS_FOLDER}/${ownerKey}/given/${hashOf({ artifact })}`);
  return removed;
}

function hashOf({ artifact }: Pick<ArtifactReference, 'artifact'>): string {
  return artifact.slice('sha256:'.length);
}

/** For `catch`. Returns undefined if a record cannot be decrypted. */
export function unlessDamaged(error: unknown): undefined {
  if (isCadreError(error) && error.type === 'DecryptionFailed') return undefined;
  throw error;
}
