/**
 * Records of budget blocks in the journal of a range. A block is one reservation from which many calls draw their
 * maximum cost. The notes let another worker settle the blocks of a killed one.
 */
import { NOTHING_SPENT, type Spent, plus } from './account';
import type { BudgetLine } from './budget';

export type BlockNote =
  /** The block may be reserved in these accounts. */
  | { readonly kind: 'opened'; readonly lines: readonly BudgetLine[] }
  /** All accounts have settled the block. */
  | { readonly kind: 'closed' }
  /** A call has drawn its maximum cost from the block, or has used `amount` of it. */
  | { readonly kind: 'drawn' | 'used'; readonly block: string; readonly amount: Spent };

/** Notes by the id of their block or call. A later note replaces an earlier one. */
export type BlockNotes = Readonly<Record<string, BlockNote>>;

/** The amounts that settle a block. */
export interface BlockBalance {
  readonly id: string;
  readonly lines: readonly BudgetLine[];
  /** Total of the calls whose cost is known. */
  used: Spent;
  /** Maximum cost of the other calls, by id. */
  readonly drawn: Map<string, Spent>;
}

/** Returns the blocks that are not closed. `notes` are in the order in which they were recorded. */
export function openBlocks(notes: readonly BlockNotes[]): BlockBalance[] {
  const latest = new Map(notes.flatMap((one) => Object.entries(one)));
  const blocks = new Map<string, BlockBalance>();
  for (const [id, note] of latest)
    if (note.kind === 'opened')
      blocks.set(id, { id, lines: note.lines, used: NOTHING_SPENT, drawn: new Map() });
  for (const [id, note] of latest) {
    if (note.kind === 'opened' || note.kind === 'closed') continue;
    const block = blocks.get(note.block);
    if (note.kind === 'drawn') block?.drawn.set(id, note.amount);
    else if (block !== undefined) block.used = plus(block.used, note.amount);
  }
  return [...blocks.values()];
}
