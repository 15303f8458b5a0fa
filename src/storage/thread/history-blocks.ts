/** Stores the earlier turns of a thread in blocks, so that a turn reads few artifacts and writes one small one. */
import type { ArtifactReference } from '../../core/stored';
import type { Exchange, History } from '../../core/thread/records';
import type { ArtifactStore } from '../artifact-store';
import { load } from '../stored-values';

/** A block of this size gets no more turns. */
const BLOCK_BYTES = 32 * 1024;
/** Only a thread without a model agent reaches this limit, because it is never summarised. */
const BLOCKS_MAXIMUM = 32;

export async function readExchanges(artifacts: ArtifactStore, { blocks }: History): Promise<Exchange[]> {
  return (await Promise.all(blocks.map((block) => load<Exchange[]>(artifacts, block)))).flat();
}

export function writeBlock(
  artifacts: ArtifactStore,
  exchanges: readonly Exchange[],
): Promise<ArtifactReference> {
  return artifacts.put(Buffer.from(JSON.stringify(exchanges)));
}

export async function appendExchange(
  artifacts: ArtifactStore,
  history: History,
  exchange: Exchange,
): Promise<History> {
  const blocks = [...history.blocks];
  const open = (blocks.at(-1)?.bytes ?? Infinity) < BLOCK_BYTES ? blocks.splice(-1) : [];
  blocks.push(await writeBlock(artifacts, [...(await readExchanges(artifacts, { blocks: open })), exchange]));
  return { ...history, blocks: blocks.slice(-BLOCKS_MAXIMUM) };
}
