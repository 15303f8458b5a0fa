import { join } from 'node:path';
import { codeVersion } from './code-version';
import { fingerprintOf, readContent } from './content';
import { IndexCache } from './index-cache';
import { type Indexed, decodeIndexed, encodeIndexed, indexDocument } from './indexed-document';
import { extensionOf } from './locator';
import { formatOf, parseDocument } from './readers';
import { digest } from '../../../../util/digest';

/**
 * Reads the documents of a folder, from the index if possible. A file is unchanged if its status (size,
 * times, inode) is the same. If the status is not reliable, a hash of the content decides. See
 * `Content.fingerprint`. Reads synchronously, so use it only in worker threads.
 */
export class IndexedFolder {
  /** Number of documents that were not in the index and had to be parsed. */
  parsed = 0;

  /**
   * `folder` must be a real path. Without `cache`, all documents are parsed. `now` returns the time in ms
   * since 1970. `encoding`: that of the documents that are not UTF-8.
   */
  constructor(
    private readonly folder: string,
    private readonly cache?: IndexCache,
    private readonly now: () => number = Date.now,
    private readonly encoding?: string,
  ) {}

  /** Reads a document. Never rejects because of the file or its content. */
  async read(file: string): Promise<Indexed> {
    const format = formatOf(file);
    if (format === undefined) return { kind: 'skipped', problem: 'not a supported format' };
    const path = join(this.folder, file);
    const known = this.known(path, file);
    if (known !== undefined) return known;
    const content = readContent(path, format.maximumBytes, this.now);
    if (content.kind === 'unreadable') return { kind: 'skipped', problem: content.problem };
    const { bytes, fingerprint } = content;
    const key = this.cache === undefined ? '' : `${digest(bytes)} ${this.versionOf(file)}`;
    const found = this.entry(key) ?? (await this.index(key, file, bytes));
    if (fingerprint !== undefined && !isTemporary(found)) this.cache?.locate({ path, fingerprint, key });
    return found;
  }

  /** Returns the indexed document if the file's status shows that it is unchanged. */
  private known(path: string, file: string): Indexed | undefined {
    const fingerprint = this.cache === undefined ? undefined : fingerprintOf(path);
    if (fingerprint === undefined) return undefined;
    const key = this.cache?.keyAt(path, fingerprint);
    return key?.endsWith(this.versionOf(file)) === true ? this.entry(key) : undefined;
  }

  private entry(key: string): Indexed | undefined {
    const entry = this.cache?.get(key);
    return entry === undefined ? undefined : decodeIndexed(key, entry);
  }

  private async index(key: string, file: string, bytes: Buffer): Promise<Indexed> {
    this.parsed++;
    const indexed = indexDocument(await parseDocument(file, bytes, this.encoding));
    if (!isTemporary(indexed)) this.cache?.put(key, encodeIndexed(key, indexed));
    return indexed;
  }

  /** Returns all that decides how content is read: the file's extension, the encoding and the version of the code. */
  private versionOf(file: string): string {
    return `${extensionOf(file)} ${this.encoding ?? ''} ${codeVersion().slice(0, 16)}`;
  }
}

function isTemporary(indexed: Indexed): boolean {
  return indexed.kind === 'skipped' && indexed.passing === true;
}

const FILE = 'documents.db';
const opened = new Map<string, Promise<IndexCache>>();

/** Opens the index in `folder` once per worker thread. Returns undefined without a folder. */
export async function indexIn(folder: string | undefined): Promise<IndexCache | undefined> {
  if (folder === undefined) return undefined;
  const cache = await opened.get(folder);
  if (cache?.isOpen === true) return cache;
  const opening = IndexCache.open(join(folder, FILE));
  opened.set(folder, opening);
  return opening;
}
