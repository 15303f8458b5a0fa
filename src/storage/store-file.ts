/** Moves the bytes of files to the artifact store. */
import { readFile, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { codeOf } from '../core/errors/error-code';
import { CadreError, inputInvalid } from '../core/errors/failures';
import { checkFileSize } from '../core/values/file-field';
import type { StoredFile } from '../core/values/stored-file';
import { referenceOf } from './artifact-path';
import type { ArtifactStore } from './artifact-store';
import { mediaTypeOf } from '../util/files/media-type';
import { lastCharacters } from '../core/text/one-line';
import { ADOPT } from './copies/owned-store';
import { type ArtifactReference, isArtifactReference } from '../core/values/stored';
import { unlessMissing } from './copies/find-copy';
import { type StoredFolder, isStoredFolder, localIncludeOf, localPathOf } from '../core/values/stored-folder';
import { listFolderParts, storeFolder } from './folder/store-folder';
import type { FolderStore } from './folder/packs';

export type FileStore = FolderStore;

/** Computes references and stores nothing, for validating inputs. */
export const NO_STORE: FileStore = {
  put: referenceOf,
  get: ({ artifact }) => Promise.reject(new CadreError('ArtifactMissing', `${artifact} is not stored`)),
};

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
 * Returns `value` with each `File`, `Blob` and local folder stored and replaced. Returns the same value if it has none. The owner
 * also gets the files that were stored before.
 */
export async function storeFiles(artifacts: FileStore, value: unknown): Promise<unknown> {
  await adoptFiles(artifacts, value);
  const stored = new Map<unknown, StoredFile | StoredFolder>();
  for (const item of listObjects(value)) {
    const path = localPathOf(item);
    if (path !== undefined)
      stored.set(item, await storeFolder(artifacts, path, { include: localIncludeOf(item) }));
    else if (isBlob(item)) stored.set(item, await storeFile(artifacts, item));
  }
  if (stored.size === 0) return value;
  return JSON.parse(JSON.stringify(value, (_key, item: unknown) => stored.get(item) ?? item));
}

/** Gives the store's owner a copy of each artifact that `value` refers to. */
export async function adoptFiles(artifacts: FileStore, value: unknown): Promise<void> {
  if (artifacts[ADOPT] === undefined) return;
  for (const reference of await listReferences(artifacts, value)) await artifacts[ADOPT](reference);
}

/** Stores each artifact that `value` refers to without an owner, so that no deletion removes it. */
export async function keepFiles(
  artifacts: Pick<ArtifactStore, 'put' | 'get'>,
  value: unknown,
): Promise<void> {
  for (const reference of await listReferences(artifacts, value)) {
    const content = await artifacts.get(reference).catch(unlessMissing);
    if (content !== undefined) await artifacts.put(content);
  }
}

/** Returns each artifact that `value` refers to once, including the parts of folders. */
async function listReferences(artifacts: FileStore, value: unknown): Promise<ArtifactReference[]> {
  const references = listObjects(value).filter(isArtifactReference);
  for (const folder of references.filter(isStoredFolder))
    references.push(...(await listFolderParts(artifacts, folder)));
  return [...new Map(references.map((one) => [one.artifact, one])).values()];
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
