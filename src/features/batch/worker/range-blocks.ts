/**
 * The budget blocks of one attempt of a range. Calls that draw from a block send no message to its accounts.
 *
 * 1. A block is noted in the journal before it is reserved, and a draw before its call starts. The next attempt of the
 *    range can therefore settle the blocks of a killed worker.
 * 2. Draws whose cost is unknown become ordinary reservations when their block closes.
 * 3. A call that gets no block makes an ordinary reservation. Only that can fail as BudgetReached.
 */
import { NOTHING_SPENT, type Spent, times } from '../../../core/budget/account';
import type { BlockBalance } from '../../../core/budget/block-notes';
import type { BudgetLine } from '../../../core/budget/budget';
import { orAborted } from '../../../core/time/or-aborted';
import { answerInTime, settlesSoon } from '../../../activities/budget/answer-in-time';
import { BLOCK_LIFETIME, Block, type BlockLog } from './block';
import type { Budgets, Draws } from '../../../activities/budget/budgets';

/** Number of calls per lifetime from which a block saves messages. */
const CALLS_MINIMUM = 10;
/** Sizes to try for a block, in calls per row that runs at once. */
const SIZES = [4, 2];
const DAY = 24 * 60 * 60 * 1000;
/** Time in ms before and after midnight (UTC) without new blocks. Daily accounts drop their reservations at midnight. */
const MIDNIGHT_MARGIN = 60_000;

/** The source of blocks for calls that the same accounts pay. */
interface Supply {
  block?: Block | undefined;
  opening?: Promise<void> | undefined;
  /** Times of the latest calls, in ms since 1970. */
  readonly calls: number[];
  /** Time before which the accounts are not asked again, after a refusal. */
  notBefore: number;
}

export class RangeBlocks {
  private readonly supplies = new Map<string, Supply>();
  private readonly open = new Map<Block, { timer: NodeJS.Timeout; reserving: Promise<boolean> }>();
  /** Settlements that are under way, with the name of an account. */
  private readonly closing = new Map<Promise<void>, string>();
  private readonly ending = new AbortController();
  private isOver = false;

  /** `atOnce`: number of rows that run at once. `stop` aborts if the range must not wait long for the accounts. */
  constructor(
    private readonly budgets: Pick<Budgets, 'reserveBlock' | 'settleBlock'>,
    private readonly atOnce: number,
    private readonly stop: AbortSignal,
  ) {}

  /** Settles the blocks that earlier attempts have left open. Accounts ignore blocks that are settled already. */
  async recover(blocks: readonly BlockBalance[]): Promise<void> {
    for (const block of blocks) this.track(block, this.budgets.settleBlock(block));
    await this.settled();
  }

  /** Returns the draws of a row. `mayDraw` returns true if a new note is durable before the row's next call starts. */
  drawsOf(log: BlockLog, mayDraw: () => boolean): Draws {
    return {
      draw: async (lines, call, amount, signal) => {
        // A call without a maximum is charged afterwards, and the accounts must receive its cost at once.
        if (amount.tokens + amount.microUsd + amount.calls === 0 || !mayDraw()) return false;
        const supply = this.supplyOf(lines);
        if (!supply.block?.fits(amount)) {
          if (supply.opening === undefined && !this.isWorthOpening(supply)) return false;
          supply.opening ??= this.replace(supply, lines, amount, log).finally(
            () => (supply.opening = undefined),
          );
          await orAborted(supply.opening, signal);
        }
        const { block } = supply;
        if (!block?.fits(amount) || !this.open.has(block) || !mayDraw()) return false;
        block.draw(call, amount, log);
        return true;
      },
      use: (call, amount) => {
        const block = [...this.open.keys()].find((one) => one.use(call, amount, log));
        // The call may have used more than it drew.
        if (block?.fits(NOTHING_SPENT) === false) this.close(block);
        return block !== undefined;
      },
    };
  }

  /** Closes all blocks. Throws if the accounts do not answer. The range must then keep its journal. */
  async end(): Promise<void> {
    this.ending.abort();
    for (const block of this.open.keys()) this.close(block);
    await this.settled().finally(() => (this.isOver = true));
  }

  /** Returns the supply for `lines`, and counts a call. */
  private supplyOf(lines: readonly BudgetLine[]): Supply {
    const key = JSON.stringify(lines);
    const supply = this.supplies.getOrInsert(key, { calls: [], notBefore: 0 });
    if (supply.calls.push(Date.now()) > CALLS_MINIMUM) supply.calls.shift();
    return supply;
  }

  private isWorthOpening({ calls, notBefore }: Supply): boolean {
    const now = Date.now();
    const isFrequent = calls.length === CALLS_MINIMUM && calls.every((at) => at > now - BLOCK_LIFETIME);
    const isNearMidnight = (now + MIDNIGHT_MARGIN) % DAY < 2 * MIDNIGHT_MARGIN;
    return isFrequent && now >= notBefore && !isNearMidnight;
  }

  /** Closes the block of `supply`, and opens the largest one that the accounts grant. */
  private async replace(
    supply: Supply,
    lines: readonly BudgetLine[],
    call: Spent,
    log: BlockLog,
  ): Promise<void> {
    if (supply.block !== undefined) this.close(supply.block);
    for (const size of SIZES) {
      if (this.ending.signal.aborted) return;
      const block = new Block(lines, times(call, size * Math.max(this.atOnce, CALLS_MINIMUM)), log);
      if (await this.reserve(block)) return void (supply.block = block);
      this.close(block);
    }
    supply.notBefore = Date.now() + BLOCK_LIFETIME;
  }

  /** Returns false if the block is refused or fails. The ordinary reservation of the call then reports a failure. */
  private reserve(block: Block): Promise<boolean> {
    const { id, lines, log } = block;
    log.record({ blocks: { [id]: { kind: 'opened', lines } } });
    const reserving = log
      .durable()
      .then(() => this.budgets.reserveBlock(block, this.ending.signal))
      .catch(() => false);
    this.open.set(block, { reserving, timer: setTimeout(() => this.close(block), BLOCK_LIFETIME).unref() });
    return reserving;
  }

  private close(block: Block): void {
    const open = this.open.get(block);
    if (open === undefined) return;
    this.open.delete(block);
    clearTimeout(open.timer);
    for (const supply of this.supplies.values()) if (supply.block === block) supply.block = undefined;
    // The settlement follows the block's reservation in each account, and precedes the settlements of its draws.
    const settle = (): Promise<void> => this.budgets.settleBlock(block);
    const settling = block.drawn.size > 0 ? settle() : open.reserving.then(settle);
    this.track(
      block,
      settling.then(() => {
        // A late write would take the journal from the next worker.
        if (!this.isOver) block.log.record({ blocks: { [block.id]: { kind: 'closed' } } });
      }),
    );
  }

  private track({ lines }: BlockBalance, settling: Promise<void>): void {
    this.closing.set(settling, lines[0]?.account ?? '');
    void settling.then(() => this.closing.delete(settling));
  }

  private async settled(): Promise<void> {
    if (this.closing.size === 0 || (await settlesSoon(Promise.all(this.closing.keys())))) return;
    for (const [settling, account] of this.closing) await answerInTime(account, settling, this.stop);
  }
}
