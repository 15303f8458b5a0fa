/** One reservation from which many calls draw their maximum cost. */
import { randomUUID } from 'node:crypto';
import { NOTHING_SPENT, type Spent, minus, plus } from '../../../core/budget/account';
import type { BlockBalance, BlockNotes } from '../../../core/budget/block-notes';
import type { BudgetLine } from '../../../core/budget/budget';

/** Time in ms for which a block stays open. The accounts show its usage only afterwards. */
export const BLOCK_LIFETIME = 10_000;

/** The journal of a row. */
export interface BlockLog {
  record(change: { readonly blocks: BlockNotes }): void;
  durable(): Promise<void>;
}

export class Block implements BlockBalance {
  readonly id: string = randomUUID();
  readonly drawn = new Map<string, Spent>();
  used = NOTHING_SPENT;
  private left: Spent;
  private readonly limited: readonly (keyof Spent)[];
  private readonly until = Date.now() + BLOCK_LIFETIME;

  /** `log` gets the notes about the block itself. */
  constructor(
    readonly lines: readonly BudgetLine[],
    readonly size: Spent,
    readonly log: BlockLog,
  ) {
    this.left = size;
    this.limited = lines.flatMap(({ limits }) => Object.keys(limits) as (keyof Spent)[]);
  }

  /** Returns true if the block has not expired and has `amount` left in all units with a limit. */
  fits(amount: Spent): boolean {
    return Date.now() < this.until && this.limited.every((unit) => amount[unit] <= this.left[unit]);
  }

  draw(call: string, amount: Spent, log: BlockLog): void {
    this.drawn.set(call, amount);
    this.left = minus(this.left, amount);
    log.record({ blocks: { [call]: { kind: 'drawn', block: this.id, amount } } });
  }

  /** Replaces the draw of a call with its cost. Returns false if the block has no such draw. */
  use(call: string, amount: Spent, log: BlockLog): boolean {
    const drawn = this.drawn.get(call);
    if (drawn === undefined) return false;
    this.drawn.delete(call);
    this.used = plus(this.used, amount);
    this.left = minus(plus(this.left, drawn), amount);
    log.record({ blocks: { [call]: { kind: 'used', block: this.id, amount } } });
    return true;
  }
}
