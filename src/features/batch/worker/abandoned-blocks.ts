/** Finds the budget blocks that earlier workers of a range have left open. */
import type { RowEntry } from '../core/row-state';
import { type BlockBalance, openBlocks } from '../../../core/budget/block-notes';
import type { Journal } from '../storage/journal';
import type { StoredRange } from '../storage/stored-range';

/**
 * Returns the open blocks of the range, those of earlier generations first. No other worker can draw from them
 * afterwards. `claimed`: the entries of its claimed journal. `history`: the entries of earlier generations.
 */
export async function abandonedBlocks(
  stored: StoredRange,
  claimed: readonly RowEntry[],
  history: readonly RowEntry[],
): Promise<BlockBalance[]> {
  const blocks = await fenced(stored.journal, claimed);
  if (blocksOf(history).length === 0) return blocks;
  for (let earlier = stored.earlier(); earlier !== undefined; earlier = earlier.earlier()) {
    const { journal } = earlier;
    if (blocksOf((await journal.read()) as RowEntry[]).length === 0) continue;
    try {
      blocks.unshift(...(await fenced(journal, (await journal.claim()) as RowEntry[])));
    } finally {
      await journal.close();
    }
  }
  return blocks;
}

async function fenced(journal: Journal, entries: readonly RowEntry[]): Promise<BlockBalance[]> {
  const blocks = blocksOf(entries);
  // In a bucket, a replaced worker can write until its successor has written.
  if (blocks.length > 0) await journal.append('');
  return blocks;
}

function blocksOf(entries: readonly RowEntry[]): BlockBalance[] {
  return openBlocks(entries.flatMap(({ blocks }) => (blocks === undefined ? [] : [blocks])));
}
