/**
 * Concurrent calls of one attempt. A call that does not fit into a budget waits until other calls of the
 * attempt have ended. A call never waits for the call whose `run` makes it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { type Shortfall, mayFitLater, readShortfall, wouldFitAlone } from '../../core/budget/account';
import { budgetReached } from '../../core/budget/budget';
import { type CadreError, isCadreError } from '../../core/errors/failures';
import { orAborted } from '../../core/time/or-aborted';
import type { CallEntry } from '../../storage/calls/call-journal';
import type { Call } from './call';

export interface ConcurrentCallsOptions {
  /** Reserves the maximum cost of the call. Throws BudgetReached. */
  readonly reserve: (entry: CallEntry) => Promise<void>;
  /** Aborts when waiting calls must give up. */
  readonly signal: AbortSignal;
  /**
   * Called if a call does not fit only because of reservations of other attempts. `waited` is how long it has
   * waited for them, in ms. No other call of this attempt is under way then, so the attempt can end and run
   * again. Returns the time in ms after which the call asks again. Undefined: the call fails with
   * BudgetReached. Default: it fails.
   */
  readonly onHeld?: ((reached: CadreError, waited: number) => number | undefined) | undefined;
}

/** Calls of models at one level: those that the attempt makes, or those that one call makes in its `run`. */
interface Siblings {
  readonly of: ConcurrentCalls;
  /** Calls that have not ended. These promises never reject. */
  readonly underWay: Set<Promise<void>>;
  /** Level of the call whose `run` makes these calls. Absent if the attempt makes them. */
  readonly outer?: Siblings;
  /** True when the call that makes these calls has ended. */
  over?: boolean;
}

/** Call whose cost is reserved. */
interface Entered {
  /** Entry with the reserved amount. */
  readonly entry: CallEntry;
  /** Calls that this call makes in its `run`. */
  readonly inside: Siblings;
  readonly end: () => void;
}

/** Call that does not fit now, but would fit without any other reservations. */
interface Short {
  /** Last answer of the budget. */
  readonly reached: CadreError;
  /** Failure for the full amount that the call asked for. */
  readonly refused: CadreError;
  /** Number of calls that had ended when this call last asked. */
  readonly ended: number;
}

const INSIDE = new AsyncLocalStorage<Siblings>();

export class ConcurrentCalls {
  private readonly outermost: Siblings = { of: this, underWay: new Set() };
  /** Reservations that have not been answered yet. */
  private readonly asking = new Set<Promise<unknown>>();
  /** Number of calls of models that have ended. */
  private ended = 0;

  constructor(private readonly options: ConcurrentCallsOptions) {}

  /**
   * Reserves the cost of the call, waiting if necessary, and then runs `make`. `make` gets the entry with the
   * reserved amount.
   */
  async run<Result>(
    entry: CallEntry,
    reservesLess: Call<unknown>['reservesLess'],
    make: (entry: CallEntry) => Promise<Result>,
  ): Promise<Result> {
    const entered = await this.enter(entry, reservesLess);
    try {
      return await INSIDE.run(entered.inside, () => make(entered.entry));
    } finally {
      entered.end();
    }
  }

  private async enter(entry: CallEntry, reservesLess: Call<unknown>['reservesLess']): Promise<Entered> {
    const siblings = this.siblings();
    const { underWay } = siblings;
    let waited = 0;
    for (;;) {
      const asked = await this.reserve(entry, siblings, reservesLess);
      if ('inside' in asked) return asked;
      // Another call that asks at the same time may get the rest of the budget.
      await Promise.allSettled(this.asking);
      if (underWay.size > 0) await Promise.race(underWay);
      else if (this.ended === asked.ended) waited += await this.waitForOthers(asked, waited);
    }
  }

  /** True inside the `run` of a call. */
  get isInsideCall(): boolean {
    return INSIDE.getStore()?.of === this;
  }

  /** Returns the level of a call that is made now. */
  private siblings(): Siblings {
    let siblings = INSIDE.getStore();
    while (siblings !== undefined && (siblings.of !== this || siblings.over)) siblings = siblings.outer;
    return siblings ?? this.outermost;
  }

  /**
   * Reserves the maximum cost of the call, or less if that does not fit. Throws BudgetReached if the call
   * would not fit without other reservations either.
   */
  private async reserve(
    entry: CallEntry,
    siblings: Siblings,
    reservesLess: Call<unknown>['reservesLess'],
  ): Promise<Entered | Short> {
    let refused: CadreError | undefined;
    let asked = entry;
    for (;;) {
      const { ended } = this;
      try {
        return await this.ask(asked, siblings);
      } catch (error) {
        const short = findShortfall(error);
        if (short === undefined) throw error;
        const reached = error as CadreError;
        refused ??= budgetReached(short);
        const frees = mayFitLater(reached.details) || siblings.underWay.size > 0;
        const less =
          asked.reserves && reservesLess?.(asked.reserves, frees ? { ...short, later: true } : short);
        if (less !== undefined) asked = { ...entry, reserves: less };
        else if (wouldFitAlone(short)) return { reached, refused, ended };
        else throw refused;
      }
    }
  }

  private async ask(entry: CallEntry, siblings: Siblings): Promise<Entered> {
    const entered = this.options.reserve(entry).then(() => this.begin(entry, siblings));
    this.asking.add(entered);
    try {
      return await entered;
    } finally {
      this.asking.delete(entered);
    }
  }

  /**
   * Registers a reserved call as under way. Calls of tools are not registered, because a tool may itself wait
   * for a call.
   */
  private begin(entry: CallEntry, siblings: Siblings): Entered {
    if (entry.kind === 'tool') return { entry, inside: siblings, end: () => undefined };
    const { promise: ending, resolve } = Promise.withResolvers<void>();
    siblings.underWay.add(ending);
    const inside: Siblings = { of: this, underWay: new Set(), outer: siblings };
    const end = (): void => {
      inside.over = true;
      siblings.underWay.delete(ending);
      this.ended += 1;
      resolve();
    };
    return { entry, inside, end };
  }

  /** Waits until other attempts may have released reservations. Returns the wait in ms. */
  private async waitForOthers({ reached, refused }: Short, waited: number): Promise<number> {
    const { onHeld, signal } = this.options;
    const wait = mayFitLater(reached.details) ? onHeld?.(reached, waited) : undefined;
    if (wait === undefined) throw refused;
    const pause = new Promise<void>((resolve) => void setTimeout(resolve, wait).unref());
    await orAborted(pause, signal);
    return wait;
  }
}

function findShortfall(error: unknown): Shortfall | undefined {
  return isCadreError(error) && error.type === 'BudgetReached' ? readShortfall(error.details) : undefined;
}
