/**
 * Reservations of one worker in one account. Far from the limit, the worker holds a block, and its calls need no
 * messages.
 *
 * 1. A call starts only when the account has reserved its maximum cost, alone or as part of a block.
 * 2. The worker returns its block when a step ends, a second after a row has ended, when a call does not fit
 *    into it, when the limits change or come near, and after {@link BLOCK_LIFETIME}.
 * 3. While the worker holds a block, it collects the costs of other calls if their reservations cover them.
 * 4. The block of a killed worker stays charged in full, like the reservation of an interrupted call.
 */
import {
  type AccountOperation,
  BLOCK_LIFETIME,
  BLOCK_PREFIX,
  type Limits,
  type Shortfall,
  type Spent,
  UNITS,
} from '../../core/budget/account';
import type { BudgetLine } from '../../core/budget/budget';
import { isOperation } from '../../core/budget/start';
import { Block, blockSize } from './block';
import { type AccountDependencies, LocalAccount, type SendToAccount } from './local-account';

const DAY = 24 * 60 * 60 * 1000;
/** Time in ms for which a block is kept after a row has ended. */
const ROW_DELAY = 1000;

/** A block that the worker has requested or holds. */
interface Held {
  readonly block: Block;
  /** Time until which calls may start within the block, in ms since 1970. */
  readonly until: number;
  readonly timers: NodeJS.Timeout[];
  /** Costs of calls outside of the block. */
  readonly collected: AccountOperation[];
  isGranted: boolean;
  hasRowEnded: boolean;
}

/** Ends an attempt. Returns a promise if a block is being returned. `isRow`: the block is returned later. */
export type Leave = (isRow: boolean) => Promise<unknown> | undefined;

export class BlockAccount {
  private readonly local: LocalAccount;
  /** Number of running attempts that use blocks. */
  private attempts = 0;
  private held: Held | undefined;
  /** Resolves when the last settlement is answered. Messages are answered in order. */
  private settling: Promise<unknown> = Promise.resolve();

  constructor(
    private line: BudgetLine,
    /** Amounts that still fit, by the last answer. */
    public left: Limits,
    tell: SendToAccount,
    private readonly dependencies: AccountDependencies,
    /** Called when the account has no attempts, no block and nothing to send. */
    private readonly onUnused: () => void,
  ) {
    this.local = new LocalAccount(line, tell, dependencies, {
      onAnswer: (amounts) => this.updateLeft(amounts),
      onIdle: () => this.checkUnused(),
    });
  }

  /** Registers an attempt that uses blocks. */
  enter(): Leave {
    this.attempts += 1;
    return (isRow) => {
      this.attempts -= 1;
      const { held } = this;
      this.checkUnused();
      if (held === undefined) return undefined;
      if (!isRow) return this.flush();
      if (!held.hasRowEnded) held.timers.push(this.returnAfter(ROW_DELAY));
      held.hasRowEnded = true;
      return undefined;
    };
  }

  /** Reserves `amount` within the block. Returns false if the account must be asked. */
  draw(line: BudgetLine, id: string, amount: Spent): boolean {
    this.updateLine(line);
    const { held } = this;
    if (!held?.isGranted || Date.now() >= held.until) return false;
    return isOperation({ do: 'reserve', id, amount }) && held.block.draw(id, amount);
  }

  /** Asks the account for a reservation. `wantsBlock`: also requests a block for the next calls. */
  reserve(line: BudgetLine, id: string, amount: Spent, wantsBlock: boolean): Promise<Shortfall | undefined> {
    const operation: AccountOperation = { do: 'reserve', id, amount };
    const isCall = amount.steps === 0 && isOperation(operation);
    if (isCall && this.held?.isGranted) void this.flush();
    const answer = this.local.ask(line, operation);
    if (isCall && wantsBlock && this.held === undefined && this.attempts > 0) this.requestBlock(amount);
    return answer;
  }

  /**
   * Reports the cost of a call. `reserved` is absent for a call of an earlier attempt. Returns a promise if a
   * message is sent. The promise never rejects.
   */
  settle(line: BudgetLine, id: string, amount: Spent, reserved?: Spent): Promise<unknown> | undefined {
    const operation: AccountOperation = { do: 'settle', id, amount };
    const { held } = this;
    if (!held?.isGranted || !isOperation(operation)) return this.send(line, operation);
    if (held.block.settle(id, amount)) return held.block.isOverdrawn ? this.flush() : undefined;
    if (!reserved || UNITS.some((unit) => amount[unit] > reserved[unit])) return this.send(line, operation);
    held.collected.push(operation);
    return undefined;
  }

  /** Returns the block. Resolves when the account has received all costs. Never rejects. */
  flush(): Promise<unknown> {
    const { held, line } = this;
    if (held === undefined) return this.settling;
    this.dropBlock();
    // These come first, because a call may have released its reservation and then drawn from the block.
    for (const operation of held.collected) void this.send(line, operation);
    return this.send(line, ...held.block.settlement());
  }

  private requestBlock(amount: Spent): void {
    const size = blockSize(amount, this.attempts, this.left);
    if (size === undefined) return;
    const { worker, turn } = this.dependencies;
    const id = `${BLOCK_PREFIX}${worker}.${turn()}`;
    const now = Date.now();
    // A reservation in a daily account is valid only on its day.
    const until = Math.min(now + BLOCK_LIFETIME, (Math.floor(now / DAY) + 1) * DAY);
    const block = new Block(id, size);
    const timers = [this.returnAfter(until - now)];
    const held: Held = { block, until, timers, collected: [], isGranted: false, hasRowEnded: false };
    this.held = held;
    const answered = (isGranted: boolean): void => {
      if (isGranted) held.isGranted = true;
      else if (this.held === held) this.dropBlock();
      this.checkUnused();
    };
    this.local.ask(this.line, { do: 'reserve', id, amount: size }).then(
      (short) => answered(short === undefined),
      () => answered(false),
    );
  }

  private dropBlock(): void {
    for (const timer of this.held?.timers ?? []) clearTimeout(timer);
    this.held = undefined;
  }

  private returnAfter(milliseconds: number): NodeJS.Timeout {
    return setTimeout(() => void this.flush(), milliseconds).unref();
  }

  private send(line: BudgetLine, ...operations: AccountOperation[]): Promise<unknown> {
    const answered = this.local.ask(line, ...operations).catch(() => undefined);
    if (operations.every(isOperation)) this.settling = answered;
    return answered;
  }

  private updateLine(line: BudgetLine): void {
    const before = this.line;
    if (line.revision < before.revision) return;
    this.line = line;
    if (UNITS.some((unit) => line.limits[unit] !== before.limits[unit])) void this.flush();
  }

  /** An account that an earlier version runs does not report what is left, and gets no further blocks. */
  private updateLeft(left: Limits = { tokens: 0, microUsd: 0, calls: 0 }): void {
    this.left = left;
    if (this.held?.block.isTooLarge(left)) void this.flush();
  }

  private checkUnused(): void {
    if (this.attempts === 0 && this.held === undefined && !this.local.isBusy) this.onUnused();
  }
}
