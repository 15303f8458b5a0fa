/** Stores the earlier turns of a thread in blocks, so that a turn reads few objects and writes one small one. */
import { CadreError } from '../../core/failures';
import { jsonBytes } from '../../core/json';
import type { Exchange, History, HistoryBlock } from '../../core/thread/records';
import { referenceOf } from '../artifact-path';
import type { ArtifactStore } from '../artifact-store';
import { readJson } from '../large-json';
import { usesEarlierLayout } from '../owner-folder';
import { load } from '../stored-values';
import { transcriptFolder } from './thread-store';

/** A block of this size gets no more turns. */
const BLOCK_BYTES = 32 * 1024;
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
  if (block.record === undefined) return load<Exchange[]>(artifacts, block);
  const content = await artifacts.recall(block.record);
  if (content === undefined)
    throw new CadreError(
      'ArtifactMissing',
      `The record ${block.record} is not in this worker's artifact store`,
    );
  return (await readJson(content)) as Exchange[];
}

/** Stores a block in the folder of the thread with this `key`, so that it is deleted with the thread. */
export async function writeBlock(
  artifacts: ArtifactStore,
  key: string,
  exchanges: readonly Exchange[],
): Promise<HistoryBlock> {
  const content = Buffer.from(JSON.stringify(exchanges));
  if (usesEarlierLayout()) return artifacts.put(content);
  const reference = await referenceOf(content);
  const record = `${transcriptFolder(key)}/blocks/${reference.artifact.replace('sha256:', '')}`;
  await artifacts.record(record, content);
  return { ...reference, record };
}

export async function appendExchange(
  artifacts: ArtifactStore,
  key: string,
  history: History,
  exchange: Exchange,
): Promise<History> {
  const blocks = [...history.blocks];
  const open = (blocks.at(-1)?.bytes ?? Infinity) < BLOCK_BYTES ? blocks.splice(-1) : [];
  blocks.push(
    await writeBlock(artifacts, key, [...(await readExchanges(artifacts, { blocks: open })), exchange]),
  );
  return withNewestBlocks(history, blocks);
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
    if (bytes < BLOCK_BYTES && index < turns.length - 1) continue;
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

function withNewestBlocks(history: History, blocks: HistoryBlock[]): History {
  const measure = (): number => blocks.reduce((sum, { bytes }) => sum + bytes, 0);
  while (blocks.length > BLOCKS_MINIMUM && measure() > HISTORY_BYTES) blocks.shift();
  return { ...history, blocks };
}
