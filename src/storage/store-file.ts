/** Moves the bytes of files to the artifact store. */
import { readFile, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { codeOf } from '../core/error-code';
import { CadreError, inputInvalid } from '../core/failures';
import { checkFileSize } from '../core/file-field';
import type { StoredFile } from '../core/stored-file';
import { referenceOf } from './artifact-path';
import type { ArtifactStore } from './artifact-store';
import { mediaTypeOf } from './media-type';
import { lastCharacters } from '../core/one-line';
import { ADOPT, type OwningStore } from './copies/owned-store';
import { isArtifactReference } from '../core/stored';
import { unlessMissing } from './copies/find-copy';

export type FileStore = OwningStore;

/** Computes references and stores nothing, for validating inputs. */
export const NO_STORE: FileStore = { put: referenceOf };

const NAME_MAXIMUM_LENGTH = 255;

/**
 * Stores a `File` or `Blob`, and returns the value for a field of `file()`. No deletion removes it: to tie a file to a
 * task, pass the `File` itself to the client. Throws InputTooLarge.
 */
export async function storeFile(artifacts: Pick<ArtifactStore, 'put'>, file: Blob): Promise<StoredFile> {
  const name = lastCharacters(basename((file as Partial<File>).name ?? 'file'), NAME_MAXIMUM_LENGTH);
  checkFileSize(name, file.size);
  const content = Buffer.from(await file.arrayBuffer());
  const mediaType = mediaTypeOf(content, name, file.type);
  const { artifact, bytes } = await artifacts.put(content);
  return { type: 'file', name, mediaType, artifact, bytes };
}

/** Stores the file at `path`. Throws InputInvalid and InputTooLarge. */
export async function storePath(artifacts: FileStore, path: string): Promise<StoredFile> {
  const unreadable = (cause: unknown): never => {
    throw new CadreError('InputInvalid', `Cannot read the file ${path}: ${codeOf(cause)}`, { cause });
  };
  const found = await stat(path).catch(unreadable);
  if (!found.isFile()) throw inputInvalid('the path', 'that of a regular file', path);
  checkFileSize(path, found.size);
  return storeFile(artifacts, new File([await readFile(path).catch(unreadable)], basename(path)));
}

/**
 * Returns `value` with each `File` and `Blob` stored and replaced. Returns the same value if it has none. The owner
 * also gets the files that were stored before.
 */
export async function storeFiles(artifacts: FileStore, value: unknown): Promise<unknown> {
  await adoptFiles(artifacts, value);
  const blobs = listObjects(value).filter(isBlob);
  if (blobs.length === 0) return value;
  const stored = new Map<unknown, StoredFile>();
  for (const blob of blobs) stored.set(blob, await storeFile(artifacts, blob));
  return JSON.parse(JSON.stringify(value, (_key, item: unknown) => stored.get(item) ?? item));
}

/** Gives the store's owner a copy of each artifact that `value` refers to. */
export async function adoptFiles(artifacts: FileStore, value: unknown): Promise<void> {
  if (artifacts[ADOPT] === undefined) return;
  const references = listObjects(value).filter(isArtifactReference);
  for (const reference of new Map(references.map((one) => [one.artifact, one])).values())
    await artifacts[ADOPT](reference);
}

/** Stores each artifact that `value` refers to without an owner, so that no deletion removes it. */
export async function keepFiles(
  artifacts: Pick<ArtifactStore, 'put' | 'get'>,
  value: unknown,
): Promise<void> {
  for (const reference of listObjects(value).filter(isArtifactReference)) {
    const content = await artifacts.get(reference).catch(unlessMissing);
    if (content !== undefined) await artifacts.put(content);
  }
}

/** Does not recurse, because inputs may be deep or cyclic. Later checks refuse those with a clear message. */
function listObjects(value: unknown): unknown[] {
  const seen = new Set([value]);
  for (const item of seen) {
    if (typeof item !== 'object' || item === null || isBlob(item) || ArrayBuffer.isView(item)) continue;
    for (const inner of Object.values(item)) if (typeof inner === 'object') seen.add(inner);
  }
  return [...seen];
}

/** Frameworks have their own classes for uploads, so `instanceof` would miss them. */
function isBlob(value: unknown): value is Blob {
  return /^\[object (Blob|File)\]$/.test(Object.prototype.toString.call(value));
}
