/**
 * The stored form of a folder. Stored data, so only add fields.
 *
 * 1. A version is a stack of layers, and its reference names the top one. A layer lists changed paths and their packs.
 * 2. A new layer absorbs those below it that are at most twice as heavy. So the number of layers, and the number of
 *    times that a file is written again, grow with the logarithm of the number of changes.
 */
import { CadreError } from '../../core/errors/failures';
import { isRecord, parseJson } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type ArtifactReference, isArtifactReference } from '../../core/values/stored';
import { type StoredFolder, isStoredFolder } from '../../core/values/stored-folder';
import type { ArtifactStore } from '../artifact-store';
import { type Entry, type EntryKind, FOLDER_ENTRY, checkPath } from './entries';
import type { IgnoreList } from './ignore-rules';

/** Entries by path. Undefined marks a path that is removed. */
export type LayerEntries = Map<string, Entry | undefined>;

export interface Layer {
  readonly entries: LayerEntries;
  /** The lower layers, from the bottom. */
  readonly below: readonly ArtifactReference[];
  /** The uploaded version from which this one descends. Absent in that version. */
  readonly origin?: StoredFolder | undefined;
  /** Present in the bottom layer. */
  readonly ignore?: IgnoreList | undefined;
}

export interface StoredLayer extends Layer {
  readonly reference: ArtifactReference;
  readonly weight: number;
}

/** `pack` is an index into `packs`, or -1. A row with only a path removes it. */
type Row = readonly [
  path: string,
  kind?: EntryKind,
  hash?: string,
  size?: number,
  pack?: number,
  offset?: number,
];

interface LayerJson extends Omit<Layer, 'entries'> {
  readonly folder: 1;
  readonly packs: readonly ArtifactReference[];
  readonly rows: readonly Row[];
}

/** Approximate size of a row in bytes. */
const ROW_WEIGHT = 100;
const KINDS: readonly unknown[] = ['file', 'executable', 'link'];

export function weigh(entries: LayerEntries): number {
  let weight = 0;
  for (const entry of entries.values()) weight += ROW_WEIGHT + (entry?.size ?? 0);
  return weight;
}

export function encodeLayer({ entries, below, origin, ignore }: Layer): Uint8Array {
  const packs: ArtifactReference[] = [];
  const indexOf = (pack: ArtifactReference): number => {
    const index = packs.findLastIndex(({ artifact }) => artifact === pack.artifact);
    return index < 0 ? packs.push(pack) - 1 : index;
  };
  const rows = [...entries.keys()].sort().map((path): Row => {
    const entry = entries.get(path);
    if (entry === undefined) return [path];
    const { kind, hash, size, pack, offset } = entry;
    return kind === 'folder' ? [path, kind] : [path, kind, hash, size, pack ? indexOf(pack) : -1, offset];
  });
  const json: LayerJson = { folder: 1, below, ...omitUndefined({ origin, ignore }), packs, rows };
  return Buffer.from(JSON.stringify(json));
}

/** Checks the layer, because a reference may name any artifact. Throws ArtifactMissing and InputInvalid. */
export async function readLayer(
  artifacts: Pick<ArtifactStore, 'get'>,
  { artifact, bytes }: ArtifactReference,
): Promise<StoredLayer> {
  const reference = { artifact, bytes };
  const json = parseJson(new TextDecoder().decode(await artifacts.get(reference)));
  if (!isLayerJson(json)) throw notAFolder(reference);
  const entries: LayerEntries = new Map();
  for (const [path, kind, hash = '', size = 0, index = -1, offset = 0] of json.rows) {
    checkPath(path);
    const pack = json.packs[index];
    const hasContent = KINDS.includes(kind) && isCount(size) && isCount(offset) && (size === 0 || pack);
    if (kind !== undefined && kind !== 'folder' && !hasContent) throw notAFolder(reference);
    entries.set(path, kind && (kind === 'folder' ? FOLDER_ENTRY : { kind, hash, size, pack, offset }));
  }
  const { below, origin, ignore } = json;
  return { reference, entries, below, origin, ignore, weight: weigh(entries) };
}

export function notAFolder({ artifact }: ArtifactReference): CadreError {
  return new CadreError('InputInvalid', `Expected the artifact ${artifact} to be a stored folder`);
}

function isLayerJson(json: unknown): json is LayerJson {
  if (!isRecord(json) || json['folder'] !== 1) return false;
  const { below, packs, rows, origin } = json;
  return (
    [below, packs].every((list) => Array.isArray(list) && list.every(isArtifactReference)) &&
    (origin === undefined || isStoredFolder(origin)) &&
    Array.isArray(rows) &&
    rows.every((row) => Array.isArray(row) && typeof row[0] === 'string')
  );
}

function isCount(value: number): boolean {
  return Number.isInteger(value) && value >= 0;
}
