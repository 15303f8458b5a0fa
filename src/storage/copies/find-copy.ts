/**
 * Finds the copies of an artifact. Cadre stores one copy for each task, thread or batch that has the artifact, as the
 * record `copies/HASH/OWNER/content`. A reference names only the hash, and is readable as long as any copy exists.
 */
import { isCadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import { artifactPath, referenceOf } from '../artifact-path';

interface RecordReader {
  recall(name: string): Promise<Uint8Array | undefined>;
  listRecords?(folder: string): AsyncIterable<{ readonly name: string }>;
}

/** Throws InputInvalid. */
export function copiesFolder(artifact: string): string {
  return `copies/${artifactPath(artifact).replace('/', '')}`;
}

export function copyFolder(artifact: string, ownerKey: string): string {
  return `${copiesFolder(artifact)}/${ownerKey}`;
}

export function copyRecord(artifact: string, ownerKey: string): string {
  return `${copyFolder(artifact, ownerKey)}/content`;
}

/** Yields the keys of the owners that have a copy. */
export async function* listCopies(store: RecordReader, artifact: string): AsyncGenerator<string> {
  for await (const { name } of store.listRecords?.(copiesFolder(artifact)) ?? []) {
    const [, , ownerKey, last] = name.split('/');
    if (ownerKey !== undefined && last === 'content') yield ownerKey;
  }
}

/** Returns the first content that `read` gives for the name of a copy. */
export async function findCopy(
  store: RecordReader,
  { artifact }: ArtifactReference,
  read = (name: string): Promise<Uint8Array | undefined> => recallIntact(store, name, artifact),
): Promise<Uint8Array | undefined> {
  for await (const ownerKey of listCopies(store, artifact)) {
    const content = await read(copyRecord(artifact, ownerKey));
    if (content !== undefined) return content;
  }
  return undefined;
}

/** Returns undefined if the record is missing or has another hash. */
export async function recallIntact(
  store: RecordReader,
  name: string,
  artifact: string,
): Promise<Uint8Array | undefined> {
  const content = await store.recall(name);
  return content && (await referenceOf(content)).artifact === artifact ? content : undefined;
}

/** For `catch`. Returns undefined if the error says that no copy of an artifact exists. */
export function unlessMissing(error: unknown): undefined {
  if (isCadreError(error) && error.type === 'ArtifactMissing') return undefined;
  throw error;
}
