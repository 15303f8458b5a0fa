/** A pack is an artifact with the contents of many files, one after the other. */
import { CadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import type { ArtifactStore } from '../artifact-store';
import { type OwningStore, putOwned } from '../copies/owned-store';
import type { Entry } from './entries';

export type FolderStore = OwningStore & Pick<ArtifactStore, 'get'>;

/** Only a single larger file exceeds it. */
export const PACK_BYTES = 16 * 1024 * 1024;
const CACHE_BYTES = 2 * PACK_BYTES;

/** Keeps the packs that were used last. */
export class PackReader {
  private readonly cache = new Map<string, Uint8Array>();

  constructor(private readonly artifacts: Pick<ArtifactStore, 'get'>) {}

  /** Throws ArtifactMissing. */
  async read({ pack, offset, size }: Entry): Promise<Uint8Array> {
    if (pack === undefined) return new Uint8Array();
    const bytes = this.cache.get(pack.artifact) ?? (await this.artifacts.get(pack));
    this.keep(pack, bytes);
    if (offset + size > bytes.byteLength)
      throw new CadreError('InputInvalid', `The pack ${pack.artifact} is shorter than its folder says`);
    return bytes.subarray(offset, offset + size);
  }

  keep({ artifact }: ArtifactReference, bytes: Uint8Array): void {
    const isNew = !this.cache.delete(artifact);
    this.cache.set(artifact, bytes);
    if (!isNew) return;
    let total = 0;
    for (const [key, kept] of [...this.cache].toReversed())
      if ((total += kept.byteLength) > CACHE_BYTES && key !== artifact) this.cache.delete(key);
  }
}

/** Returns `items` in the order of their packs, so that each pack is read once. */
export function sortByPack<Item>(items: Iterable<Item>, entryOf: (item: Item) => Entry | undefined): Item[] {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const key = entryOf(item)?.pack?.artifact ?? '';
    (groups.get(key) ?? groups.set(key, []).get(key))?.push(item);
  }
  return [...groups.values()].flat();
}

export class PackWriter {
  private contents: Uint8Array[] = [];
  private entries: { pack?: ArtifactReference }[] = [];
  private bytes = 0;

  constructor(
    private readonly artifacts: OwningStore,
    private readonly reader: PackReader,
  ) {}

  /** Returns the entry for `content`. It gets its `pack` by the next {@link flush}. */
  async add({ kind, hash }: Pick<Entry, 'kind' | 'hash'>, content: Uint8Array): Promise<Entry> {
    const size = content.byteLength;
    if (size === 0) return { kind, hash, size, offset: 0 };
    if (this.bytes + size > PACK_BYTES) await this.flush();
    const entry: Entry & { pack?: ArtifactReference } = { kind, hash, size, offset: this.bytes };
    // A view would keep the whole pack from which it was read.
    this.contents.push(content.buffer.byteLength > 2 * size + 8192 ? Buffer.from(content) : content);
    this.entries.push(entry);
    this.bytes += size;
    return entry;
  }

  async flush(): Promise<void> {
    if (this.bytes === 0) return;
    const content = Buffer.concat(this.contents);
    const { artifact, bytes } = await putOwned(this.artifacts, content);
    const pack = { artifact, bytes };
    for (const entry of this.entries) entry.pack = pack;
    this.reader.keep(pack, content);
    [this.contents, this.entries, this.bytes] = [[], [], 0];
  }
}
