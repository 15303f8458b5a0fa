/**
 * One version of a folder, with the list of its entries in memory. `layers.ts` has its stored form.
 *
 * 1. The parent of each entry is an entry of the kind `folder`, so no path leads through a link.
 * 2. A layer is written after its packs, so a version is complete as soon as it exists.
 * 3. The same changes to the same version give the same reference.
 */
import { CadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import type { StoredFolder } from '../../core/values/stored-folder';
import { putOwned } from '../copies/owned-store';
import {
  type Entries,
  type Entry,
  FOLDER_ENTRY,
  type FileChange,
  SizeCheck,
  checkPath,
  hashContent,
  isSame,
  parentOf,
} from './entries';
import { IgnoreRules } from './ignore-rules';
import { type LayerEntries, type StoredLayer, encodeLayer, notAFolder, readLayer, weigh } from './layers';
import { type FolderStore, PACK_BYTES, PackReader, PackWriter, sortByPack } from './packs';
import { Pauses } from '../../util/pauses';

/** A change, or an entry of another version. The changes of a removed folder include its entries. */
export type VersionChange =
  FileChange | { readonly path: string; readonly kind: 'stored'; readonly entry: Entry };
type Changes = Iterable<VersionChange> | AsyncIterable<VersionChange>;

/** A new layer copies its files out of packs of which it uses less than this. That limits the number of packs. */
const SPARSE_BYTES = PACK_BYTES / 4;

export class FolderVersion {
  private constructor(
    private readonly artifacts: FolderStore,
    private readonly packs: PackReader,
    private readonly layers: readonly StoredLayer[],
    readonly entries: Entries,
    readonly rules: IgnoreRules,
  ) {}

  /** Throws ArtifactMissing and InputInvalid. */
  static open(artifacts: FolderStore, folder: StoredFolder): Promise<FolderVersion> {
    return FolderVersion.blank(artifacts, new IgnoreRules()).openOther(folder);
  }

  /** Stores a folder that descends from no other. Throws InputInvalid and InputTooLarge. */
  static create(artifacts: FolderStore, changes: Changes, rules = new IgnoreRules()): Promise<FolderVersion> {
    return FolderVersion.blank(artifacts, rules).commit(changes);
  }

  private static blank(artifacts: FolderStore, rules: IgnoreRules): FolderVersion {
    return new FolderVersion(artifacts, new PackReader(artifacts), [], new Map(), rules);
  }

  get reference(): StoredFolder {
    let files = 0;
    for (const { kind } of this.entries.values()) if (kind !== 'folder') files += 1;
    return { type: 'folder', ...(this.layers.at(-1) as StoredLayer).reference, files };
  }

  /** The uploaded version from which this one descends, which may be this one. */
  get origin(): StoredFolder {
    return this.layers.at(-1)?.origin ?? this.reference;
  }

  /** The layers and packs that this version needs. */
  get parts(): ArtifactReference[] {
    const packs = new Map<string, ArtifactReference>();
    for (const { pack } of this.entries.values()) if (pack !== undefined) packs.set(pack.artifact, pack);
    return [...packs.values(), ...this.layers.map(({ reference }) => reference)];
  }

  /** Opens another version, without reading the layers and packs that this one has read. */
  async openOther(folder: StoredFolder): Promise<FolderVersion> {
    if (folder.artifact === this.layers.at(-1)?.reference.artifact) return this;
    const read = async (wanted: ArtifactReference): Promise<StoredLayer> =>
      this.layers.find(({ reference }) => reference.artifact === wanted.artifact) ??
      readLayer(this.artifacts, wanted);
    const top = await read(folder);
    const layers = [...(await Promise.all(top.below.map(read))), top];
    const entries = new Map<string, Entry>();
    for (const layer of layers) applyTo(entries, layer.entries);
    for (const path of entries.keys())
      if (path.includes('/') && entries.get(parentOf(path))?.kind !== 'folder') throw notAFolder(folder);
    return new FolderVersion(this.artifacts, this.packs, layers, entries, new IgnoreRules(layers[0]?.ignore));
  }

  /** Throws ArtifactMissing. */
  read(entry: Entry): Promise<Uint8Array> {
    return this.packs.read(entry);
  }

  /** Yields the changes that give `paths` their state in this version: removals and folders first, links last. */
  async *readChanges(paths: readonly string[]): AsyncGenerator<FileChange> {
    const { entries } = this;
    const links: FileChange[] = [];
    for (const path of paths) if (!entries.has(path)) yield { path, kind: 'removed' };
    for (const path of paths) if (entries.get(path)?.kind === 'folder') yield { path, kind: 'folder' };
    for (const path of sortByPack(paths, (one) => entries.get(one))) {
      const entry = entries.get(path);
      if (entry === undefined || entry.kind === 'folder') continue;
      const content = await this.read(entry);
      if (entry.kind === 'link') links.push({ path, kind: 'link', content: Buffer.from(content) });
      else yield { path, kind: entry.kind, content };
    }
    yield* links;
  }

  /** Stores the version after `changes`. Returns this one if nothing differs. Throws InputInvalid and InputTooLarge. */
  async commit(changes: Changes): Promise<FolderVersion> {
    const writer = new PackWriter(this.artifacts, this.packs);
    const changed = await this.collect(changes, writer);
    const entries = new Map(this.entries);
    applyTo(entries, changed);
    this.addParents(entries, changed);
    if (changed.size === 0 && this.layers.length > 0) return this;
    const size = new SizeCheck();
    for (const [path, entry] of entries) size.add(path, entry.size);

    const lower = [...this.layers];
    let top = changed;
    while ((lower.at(-1)?.weight ?? Infinity) <= 2 * weigh(top))
      top = new Map([...(lower.pop() as StoredLayer).entries, ...top]);
    if (lower.length === 0) top = new Map(entries);
    await this.repack(top, writer);
    applyTo(entries, top);
    const layer = {
      entries: top,
      below: lower.map(({ reference }) => reference),
      origin: this.layers.length === 0 ? undefined : this.origin,
      ignore: lower.length === 0 ? this.rules.list : undefined,
    };
    const { artifact, bytes } = await putOwned(this.artifacts, encodeLayer(layer));
    const stored = { ...layer, reference: { artifact, bytes }, weight: weigh(top) };
    return new FolderVersion(this.artifacts, this.packs, [...lower, stored], entries, this.rules);
  }

  private async collect(changes: Changes, writer: PackWriter): Promise<LayerEntries> {
    const changed: LayerEntries = new Map();
    const pauses = new Pauses();
    for await (const change of changes) {
      checkPath(change.path);
      const old = this.entries.get(change.path);
      let entry =
        change.kind === 'stored' ? change.entry : change.kind === 'folder' ? FOLDER_ENTRY : undefined;
      if ('content' in change) {
        const { kind, content } = change;
        const hash = hashContent(content);
        entry = old?.hash === hash ? { ...old, kind } : await writer.add({ kind, hash }, content);
      }
      if (!isSame(old, entry)) changed.set(change.path, entry);
      await pauses.pause();
    }
    return changed;
  }

  /** Adds the missing folders above all entries. Throws InputInvalid if a file is in the way. */
  private addParents(entries: Map<string, Entry>, changed: LayerEntries): void {
    const losesFolder = [...changed.keys()].some((path) => this.entries.get(path)?.kind === 'folder');
    // The loop also visits the folders that it adds.
    for (const path of (losesFolder ? entries : changed).keys()) {
      const parent = parentOf(path);
      if (parent === '' || !entries.has(path) || entries.get(parent)?.kind === 'folder') continue;
      if (entries.has(parent))
        throw new CadreError('InputInvalid', `Expected ${parent} to be a folder, for ${path}`);
      entries.set(parent, FOLDER_ENTRY);
      if (this.entries.get(parent)?.kind === 'folder') changed.delete(parent);
      else changed.set(parent, FOLDER_ENTRY);
    }
  }

  /** Writes the new contents of a layer, together with those from sparse packs. */
  private async repack(layer: LayerEntries, writer: PackWriter): Promise<void> {
    const used = new Map<string, number>();
    for (const entry of layer.values())
      if (entry?.pack) used.set(entry.pack.artifact, (used.get(entry.pack.artifact) ?? 0) + entry.size);
    const sparse = [...layer.keys()].sort().filter((path) => {
      const pack = layer.get(path)?.pack;
      return pack !== undefined && (used.get(pack.artifact) ?? 0) < SPARSE_BYTES;
    });
    for (const path of sortByPack(sparse, (one) => layer.get(one))) {
      const entry = layer.get(path) as Entry;
      layer.set(path, await writer.add(entry, await this.read(entry)));
    }
    await writer.flush();
  }
}

function applyTo(entries: Map<string, Entry>, layer: LayerEntries): void {
  for (const [path, entry] of layer)
    if (entry === undefined) entries.delete(path);
    else entries.set(path, entry);
}
