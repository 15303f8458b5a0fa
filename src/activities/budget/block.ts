/** One reservation from which a worker pays for several calls, without a message per call. */
import {
  type AccountOperation,
  type Limits,
  NOTHING_SPENT,
  OPERATIONS_MAXIMUM,
  type Spent,
  UNITS,
  minus,
  plus,
} from '../../core/budget/account';

/** Minimum and maximum size of a block, in calls. Its open calls and its settlement must fit into one message. */
const CALLS_MINIMUM = 4;
const CALLS_MAXIMUM = OPERATIONS_MAXIMUM - 1;
const CALLS_PER_ATTEMPT = 2;
/** A call returns most of its tokens, but not its count. Without this factor, the count would end a block early. */
const UNLIMITED_CALLS_FACTOR = 10;
/** A block is at most this share of what the account has left. That limits the amount that a crash can strand. */
const SHARE_MAXIMUM = 0.05;

/**
 * Returns the size of a block for `attempts` concurrent attempts with calls of `amount`. Undefined near the
 * limit.
 */
export function blockSize(amount: Spent, attempts: number, left: Limits): Spent | undefined {
  const wanted = Math.min(CALLS_MAXIMUM, Math.max(CALLS_MINIMUM, CALLS_PER_ATTEMPT * attempts));
  const fitting = UNITS.filter((unit) => amount[unit] > 0).map((unit) =>
    Math.floor(((left[unit] ?? Infinity) * SHARE_MAXIMUM) / amount[unit]),
  );
  const calls = Math.min(wanted, ...fitting);
  if (fitting.length === 0 || calls < 2) return undefined;
  const { tokens, microUsd } = amount;
  const count = calls * (attempts > 1 && left.calls === undefined ? UNLIMITED_CALLS_FACTOR : 1);
  return { tokens: tokens * calls, microUsd: microUsd * calls, calls: amount.calls * count, steps: 0 };
}

export class Block {
  /** Maximum costs of the calls that have not been settled, by id. */
  private readonly open = new Map<string, Spent>();
  private used = NOTHING_SPENT;
  private free: Spent;

  constructor(
    private readonly id: string,
    private readonly size: Spent,
  ) {
    this.free = size;
  }

  /** True if calls have used more than they reserved, and the block no longer covers them. */
  get isOverdrawn(): boolean {
    return UNITS.some((unit) => this.free[unit] < 0);
  }

  /** Returns true if the account has too little left for a block of this size. */
  isTooLarge(left: Limits): boolean {
    // The factor keeps a block of the maximum size from being returned as soon as anything else is reserved.
    return UNITS.some((unit) => this.size[unit] > 2 * SHARE_MAXIMUM * (left[unit] ?? Infinity));
  }

  /** Reserves `amount` within the block. Returns false if it does not fit. */
  draw(id: string, amount: Spent): boolean {
    if (this.open.has(id)) return true;
    if (this.open.size >= CALLS_MAXIMUM || UNITS.some((unit) => amount[unit] > this.free[unit])) return false;
    this.open.set(id, amount);
    this.free = minus(this.free, amount);
    return true;
  }

  /** Replaces a reservation within the block by the actual cost. Returns false if the block does not have it. */
  settle(id: string, used: Spent): boolean {
    const reserved = this.open.get(id);
    if (reserved === undefined) return false;
    this.open.delete(id);
    this.used = plus(this.used, used);
    this.free = minus(plus(this.free, reserved), used);
    return true;
  }

  /** Returns the operations that settle the block and give each open call its own reservation. */
  settlement(): AccountOperation[] {
    return [
      { do: 'settle', id: this.id, amount: this.used },
      ...[...this.open].map(
        ([id, amount]): AccountOperation => ({ do: 'reserve', id, amount, covered: true }),
      ),
    ];
  }
}
