/**
 * Stores the earlier turns of a thread in blocks. No block is removed before its thread, because an edit or a fork can
 * return to any entry. So a turn writes a block with only itself, and few turns copy the small blocks into a larger one.
 */
import { CadreError } from '../../core/errors/failures';
import { jsonBytes } from '../../core/values/json';
import type { Exchange, History, HistoryBlock } from '../../core/thread/records';
import { digest } from '../../util/digest';
import type { ArtifactStore } from '../artifact-store';
import { putOwned } from '../copies/owned-store';
import { readJson } from '../../util/files/large-json';
import { load } from '../stored-values';
import { transcriptFolder } from './thread-store';

/** A block of this size gets no more turns. */
const BLOCK_BYTES = 32 * 1024;
/** An import knows all its turns, and each of its entries lists the blocks before it. So its blocks are larger. */
const PACKED_BYTES = 128 * 1024;
/** Maximum number of smaller blocks at the end of a history. In a bucket, each costs a request per turn. */
const OPEN_MAXIMUM = 10;
/** An open block is copied again only if the blocks after it have this many times its size, or to fill a block. */
const GROWTH = 3;
const HASH_LENGTH = 24;
/**
 * Size from which the oldest blocks are dropped. It is about a million tokens, so only a thread that no model summarises
 * reaches it.
 */
const HISTORY_BYTES = 4 * 1024 * 1024;
/** Number of blocks that stay, whatever their size. */
const BLOCKS_MINIMUM = 32;

export async function readExchanges(artifacts: ArtifactStore, { blocks }: History): Promise<Exchange[]> {
  const read = async (block: HistoryBlock): Promise<Exchange[]> =>
    (await readBlock(artifacts, block)).slice(0, block.exchanges);
  return (await Promise.all(blocks.map(read))).flat();
}

async function readBlock(artifacts: ArtifactStore, block: HistoryBlock): Promise<Exchange[]> {
  if (!('record' in block)) return load<Exchange[]>(artifacts, block);
  const content = await artifacts.recall(block.record);
  if (content === undefined)
    throw new CadreError(
      'ArtifactMissing',
      `The record ${block.record} is not in this worker's artifact store`,
    );
  return (await readJson(content)) as Exchange[];
}

/**
 * Stores a block in the folder of the thread with this `key`, so that it is deleted with the thread. Without a key,
 * the running task owns it.
 */
export async function writeBlock(
  artifacts: ArtifactStore,
  key: string | undefined,
  exchanges: readonly Exchange[],
): Promise<HistoryBlock> {
  const json = JSON.stringify(exchanges);
  const content = Buffer.from(json);
  if (key === undefined) return putOwned(artifacts, content);
  const record = `${transcriptFolder(key)}/blocks/${digest(json, HASH_LENGTH)}`;
  await artifacts.record(record, content);
  return { record, bytes: content.length };
}

export async function appendExchange(
  artifacts: ArtifactStore,
  key: string | undefined,
  history: History,
  exchange: Exchange,
): Promise<History> {
  const blocks = [...history.blocks];
  const merged = blocks.splice(blocks.length - countMerged(blocks, jsonBytes(exchange)));
  blocks.push(
    await writeBlock(artifacts, key, [...(await readExchanges(artifacts, { blocks: merged })), exchange]),
  );
  return withNewestBlocks(history, blocks);
}

/** Returns the number of last blocks to copy into the block of a new turn with `added` bytes. */
function countMerged(blocks: readonly HistoryBlock[], added: number): number {
  const last = blocks.slice(-OPEN_MAXIMUM);
  const open = last.slice(last.findLastIndex(({ bytes }) => bytes >= BLOCK_BYTES) + 1);
  if (measure(open) + added >= BLOCK_BYTES) return open.length;
  if (open.length < OPEN_MAXIMUM) return 0;
  const first = open.findIndex(
    ({ bytes }, index) => GROWTH * bytes <= measure(open.slice(index + 1)) + added,
  );
  return open.length - Math.max(0, first);
}

/** Returns the newer blocks that have a quarter to a half of the bytes. Returns none if the sizes do not allow that. */
export function takeNewerBlocks(blocks: readonly HistoryBlock[]): HistoryBlock[] {
  const all = measure(blocks);
  let room = all / 2;
  const newer = blocks.slice(blocks.findLastIndex(({ bytes }) => (room -= bytes) < 0) + 1);
  return measure(newer) < all / 4 ? [] : newer;
}

function measure(blocks: readonly HistoryBlock[]): number {
  return blocks.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Stores many turns in few blocks. Replaces each `exchange` with the part of its block that ends with it. */
export async function packExchanges<Turn extends { readonly exchange: Exchange }>(
  artifacts: ArtifactStore,
  key: string,
  turns: readonly Turn[],
): Promise<(Omit<Turn, 'exchange'> & { readonly block: HistoryBlock })[]> {
  const packed: (Omit<Turn, 'exchange'> & { readonly block: HistoryBlock })[] = [];
  let bytes = 0;
  for (const [index, turn] of turns.entries()) {
    bytes += jsonBytes(turn.exchange);
    if (bytes < PACKED_BYTES && index < turns.length - 1) continue;
    const group = turns.slice(packed.length, index + 1);
    const block = await writeBlock(
      artifacts,
      key,
      group.map(({ exchange }) => exchange),
    );
    for (const [place, { exchange: _exchange, ...rest }] of group.entries())
      packed.push({ ...rest, block: { ...block, exchanges: place + 1 } });
    bytes = 0;
  }
  return packed;
}

/** Adds the next block from {@link packExchanges}. It replaces a shorter part of the same block. */
export function addPackedBlock(history: History, block: HistoryBlock): History {
  const kept = block.exchanges === 1 ? history.blocks : history.blocks.slice(0, -1);
  return withNewestBlocks(history, [...kept, block]);
}

/** Returns true if `history` needs a summary soon, so that its oldest blocks are not dropped. */
export function isNearlyFull({ blocks }: History): boolean {
  return blocks.length > (BLOCKS_MINIMUM * 3) / 4 && measure(blocks) > HISTORY_BYTES / 2;
}

function withNewestBlocks(history: History, blocks: HistoryBlock[]): History {
  while (blocks.length > BLOCKS_MINIMUM && measure(blocks) > HISTORY_BYTES) blocks.shift();
  return { ...history, blocks };
}
