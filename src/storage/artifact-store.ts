import { createReadStream } from 'node:fs';
import { link, readFile, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { CadreError, inputInvalid } from '../core/errors/failures';
import type { ArtifactReference } from '../core/values/stored';
import { artifactPath, recordName, recordPath, referenceOf } from './artifact-path';
import { folderError } from './disk/folder-error';
import { syncFolder } from './disk/sync-folder';
import { writeDurably } from './disk/write-durably';
import { findCopy } from './copies/find-copy';
import { looksEncrypted } from './encryption/keyring';

/**
 * Stores artifacts (values that are too large for history, addressed by the hash of their content) and
 * records, which have names. Every worker and client of a cadre must use the same store. Writing the same
 * content twice has no further effect.
 */
export interface ArtifactStore {
  /** Stores `content` without an owner, so no deletion removes it. It is durable when the promise resolves. */
  put(content: Uint8Array): Promise<ArtifactReference>;
  /** Returns the stored content. Throws ArtifactMissing if it is missing or was changed. */
  get(reference: ArtifactReference): Promise<Uint8Array>;
  /**
   * Returns the first `length` bytes (at least 1) for a preview, without checking the hash. Throws
   * ArtifactMissing. If a store does not have this method, previews read the whole content.
   */
  preview?(reference: ArtifactReference, length: number): Promise<Uint8Array>;
  /**
   * Stores `content` under `name`, unless a record with that name exists. Returns the stored record, which is
   * durable: the first write wins. A name consists of `a-z`, `0-9`, `.`, `_` and `-`, in parts that are
   * separated by `/` and start with a letter or digit, with at most 500 characters. Throws InputInvalid for
   * any other name, or ArtifactsUnavailable. A folder also refuses a part that is too long for a file name, and
   * `a/b` next to `a`.
   */
  record(name: string, content: Uint8Array): Promise<Uint8Array>;
  /**
   * Returns the record `name`, or undefined if there is none. Throws InputInvalid and ArtifactsUnavailable. Cadre starts
   * independent reads together, so a store may answer them with one request. That request must start after each call.
   */
  recall(name: string): Promise<Uint8Array | undefined>;
  /**
   * Returns the stored objects whose names start with `folder` and `/`, in any order. `folder` follows the rules
   * for names. Without this method, `prune` cannot find data whose history has expired. Throws like `recall`.
   */
  listRecords?(folder: string): AsyncIterable<ListedRecord>;
  /**
   * Removes the stored objects whose names start with `folder` and `/`, and returns their number. Can be repeated.
   * Without this method, deletions keep the records and report that. Throws like `recall`.
   */
  removeRecords?(folder: string): Promise<number>;
  /** Removes the record `name`, if it exists. Deletions need it together with `removeRecords`. Throws like `recall`. */
  removeRecord?(name: string): Promise<void>;
}

export interface ListedRecord {
  /** Name of the stored object, including its folder. */
  readonly name: string;
  /** Time of the last write, in ms since 1970. */
  readonly writtenAt: number;
}

/** An {@link ArtifactStore} in a folder that all processes of a machine can share. */
export class FileArtifactStore implements ArtifactStore {
  constructor(readonly folder: string) {}

  async put(content: Uint8Array): Promise<ArtifactReference> {
    const reference = await referenceOf(content);
    const path = this.pathOf(reference.artifact);
    if (await hasSize(path, content.byteLength)) return reference;
    try {
      await writeDurably(path, content, rename);
    } catch (cause) {
      // Programs may read the code of the file system's error here.
      throw Object.assign(this.unavailable(cause), { code: codeOf(cause) });
    }
    return reference;
  }

  async get(reference: ArtifactReference): Promise<Uint8Array> {
    const path = this.pathOf(reference.artifact);
    let content: Uint8Array;
    try {
      content = await readFile(path);
    } catch (cause) {
      return this.orMissing(reference, cause, () => findCopy(this, reference));
    }
    if ((await referenceOf(content)).artifact !== reference.artifact) {
      // Remove the file, so that the next attempt with this content writes it again.
      await rm(path, { force: true });
      throw new CadreError('ArtifactMissing', `Artifact ${reference.artifact} in ${this.folder} was changed`);
    }
    return content;
  }

  async preview(reference: ArtifactReference, length: number): Promise<Uint8Array> {
    const readStart = (path: string): Promise<Buffer> => buffer(createReadStream(path, { end: length - 1 }));
    const readCopy = async (name: string): Promise<Uint8Array | undefined> => {
      const start = await readStart(join(this.folder, name)).catch((cause: unknown) =>
        this.unlessGone(cause),
      );
      return start && !looksEncrypted(start) ? start : undefined;
    };
    return readStart(this.pathOf(reference.artifact)).catch((cause: unknown) =>
      this.orMissing(reference, cause, () => findCopy(this, reference, readCopy)),
    );
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const path = join(this.folder, recordPath(name));
    try {
      // Unlike `rename`, `link` never replaces an existing file.
      const { placed: isFirst, made } = await writeDurably(path, content, linkIfAbsent);
      await syncFolders(dirname(path), made === undefined ? dirname(path) : dirname(made));
      return isFirst ? Buffer.from(content) : await readFile(path);
    } catch (cause) {
      const expected = await this.findNameProblem(path, cause);
      throw expected === undefined
        ? this.unavailable(cause)
        : inputInvalid('the name of a record', expected, name);
    }
  }

  async recall(name: string): Promise<Uint8Array | undefined> {
    const path = join(this.folder, recordPath(name));
    try {
      return await readFile(path);
    } catch (cause) {
      if (codeOf(cause) === 'ENOENT' || (await this.findNameProblem(path, cause)) !== undefined)
        return undefined;
      throw this.unavailable(cause);
    }
  }

  /** Returns the expected kind of name if a folder can never hold the record at `path`. That is no outage. */
  private async findNameProblem(path: string, cause: unknown): Promise<string | undefined> {
    const code = codeOf(cause);
    if (code === 'ENAMETOOLONG') return 'made of parts that are short enough for file names';
    if (code === 'EISDIR') return 'different from the start of other names, in a folder';
    if (code !== 'ENOTDIR' && code !== 'EEXIST') return undefined;
    const root = join(this.folder, '.');
    for (let above = dirname(path); above.length > root.length; above = dirname(above)) {
      if ((await stat(above).catch(() => undefined))?.isFile())
        return 'not below the name of another record, in a folder';
    }
    return undefined;
  }

  async *listRecords(folder: string): AsyncIterable<ListedRecord> {
    for await (const path of this.filesBelow(recordPath(folder))) {
      const found = await stat(join(this.folder, path)).catch((cause: unknown) => this.unlessGone(cause));
      if (found !== undefined) yield { name: recordName(path), writtenAt: found.mtimeMs };
    }
  }

  async removeRecords(folder: string): Promise<number> {
    let removed = 0;
    const path = recordPath(folder);
    for await (const _ of this.filesBelow(path)) removed += 1;
    // The final `/` protects a record with the folder's name.
    await rm(`${join(this.folder, path)}/`, { recursive: true, maxRetries: 3 }).catch((cause: unknown) =>
      this.unlessGone(cause),
    );
    // Remove an empty parent, except at the top, where other tasks create folders at any time.
    if (dirname(path).includes('/')) await rmdir(join(this.folder, dirname(path))).catch(() => undefined);
    return removed;
  }

  async removeRecord(name: string): Promise<void> {
    await rm(join(this.folder, recordPath(name))).catch((cause: unknown) => this.unlessGone(cause));
  }

  /** Does not follow links. */
  private async *filesBelow(folder: string): AsyncIterable<string> {
    const entries = await readdir(join(this.folder, folder), { withFileTypes: true }).catch(
      (cause: unknown) => this.unlessGone(cause),
    );
    for (const entry of entries ?? []) {
      if (entry.isDirectory()) yield* this.filesBelow(`${folder}/${entry.name}`);
      else yield `${folder}/${entry.name}`;
    }
  }

  private unlessGone(cause: unknown): undefined {
    if (codeOf(cause) === 'ENOENT' || codeOf(cause) === 'ENOTDIR') return undefined;
    throw this.unavailable(cause);
  }

  /** Continues after a failed read with the copies of tasks. */
  private async orMissing(
    { artifact }: ArtifactReference,
    cause: unknown,
    find: () => Promise<Uint8Array | undefined>,
  ): Promise<Uint8Array> {
    if (codeOf(cause) !== 'ENOENT') throw this.unavailable(cause);
    const copy = await find();
    if (copy !== undefined) return copy;
    throw new CadreError('ArtifactMissing', `No artifact ${artifact} in ${this.folder}`, { cause });
  }

  private unavailable(cause: unknown): CadreError {
    return folderError(this.folder, cause);
  }

  private pathOf(artifact: string): string {
    return join(this.folder, artifactPath(artifact));
  }
}

function codeOf(error: unknown): unknown {
  return (error as { code?: unknown } | undefined)?.code;
}

/** Returns false if `to` exists. */
async function linkIfAbsent(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
    return false;
  }
}

async function hasSize(path: string, bytes: number): Promise<boolean> {
  try {
    return (await stat(path)).size === bytes;
  } catch {
    return false;
  }
}

/**
 * Syncs the folders from `lowest` up to `highest`. Without that, a new name can be lost in a power failure.
 */
async function syncFolders(lowest: string, highest: string): Promise<void> {
  await Promise.all([syncFolder(lowest), lowest !== highest && syncFolders(dirname(lowest), highest)]);
}
