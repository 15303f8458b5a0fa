import type { ListedDocument } from './document';
import { formatOf } from './readers';
import { omitUndefined } from '../../../../core/values/omit-undefined';

/**
 * A share of a folder's documents: all files with a path from `from` up to but not including `before`,
 * compared by code unit. The shards of a plan have no gaps, so each file belongs to exactly one shard, even
 * if it was created after planning.
 */
export interface Shard {
  /** Number of the shard, starting at 0. */
  readonly index: number;
  readonly of: number;
  /** Absent in the first shard. */
  readonly from?: string | undefined;
  /** Absent in the last shard. */
  readonly before?: string | undefined;
}

/** A shard and the range of documents in it at the time of planning. */
export interface PlannedShard {
  readonly shard: Shard;
  /** Positions of the first and last document in the folder's list, starting at 1. */
  readonly first: number;
  readonly last: number;
}

const SHARDS_MAXIMUM = 8;
const SMALL_SHARDS_MAXIMUM = 4;
const DOCUMENTS_A_SHARD = 4;
const BYTES_A_SHARD = 512 * 1024;
/** Cost of opening a file, expressed in bytes of Markdown. */
const BYTES_A_FILE = 4096;

/**
 * Divides documents, sorted by path, into shards of similar cost. Plans one shard per four documents, up to
 * four shards. Large folders get one per 512 KiB, up to eight.
 */
export function planShards(
  documents: readonly ListedDocument[],
  count = shardCount(documents),
): PlannedShard[] {
  const total = documents.reduce((sum, document) => sum + work(document), 0);
  const ends: number[] = [];
  let done = 0;
  documents.forEach((document, index) => {
    done += work(document);
    const left = documents.length - index - 1;
    const open = count - ends.length - 1;
    if (open > 0 && left >= open && (done >= (total * (ends.length + 1)) / count || left === open))
      ends.push(index + 1);
  });
  return [...ends, documents.length].map((end, index) => {
    const begin = ends[index - 1] ?? 0;
    const from = index === 0 ? undefined : documents[begin]?.file;
    const before = documents[end]?.file;
    const shard = {
      index,
      of: count,
      ...omitUndefined({ from, before }),
    };
    return { shard, first: begin + 1, last: end };
  });
}

export function isInShard(file: string, shard: Shard): boolean {
  return (
    (shard.from === undefined || file >= shard.from) && (shard.before === undefined || file < shard.before)
  );
}

/** Returns false if no file in the folder can be in the shard. */
export function mayHoldShard(folder: string, { from, before }: Shard): boolean {
  const inside = `${folder}/`;
  if (before !== undefined && inside >= before) return false;
  return from === undefined || inside >= from || from.startsWith(inside);
}

function shardCount(documents: readonly ListedDocument[]): number {
  const bytes = documents.reduce((sum, document) => sum + document.bytes, 0);
  const byNumber = Math.min(SMALL_SHARDS_MAXIMUM, Math.ceil(documents.length / DOCUMENTS_A_SHARD));
  const bySize = Math.min(SHARDS_MAXIMUM, Math.ceil(bytes / BYTES_A_SHARD));
  return Math.max(1, Math.min(documents.length, Math.max(byNumber, bySize)));
}

/** Returns the cost of reading a document, expressed in bytes of Markdown. */
export function work({ file, bytes }: ListedDocument): number {
  return bytes * (formatOf(file)?.effort ?? 1) + BYTES_A_FILE;
}
