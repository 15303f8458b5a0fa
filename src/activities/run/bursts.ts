/**
 * Runs an async function in bursts. A burst lasts until all promises that can settle without I/O have settled, so
 * the function does the same for the same order of results.
 */
import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import { promiseHooks } from 'node:v8';
import { isRecord } from '../../core/values/json';
import { Pools } from './pools';
import { PromiseFlow, type RaceEntry } from './promise-flow';
import { type UnrecordedRead, watchUnrecordedReads } from './unrecorded-reads';

const RACES = ['race', 'any'] as const;
const JOINS = ['all', 'allSettled'] as const;
const COLLECTION_READS: readonly (readonly [owner: object, name: PropertyKey])[] = [
  [Set.prototype, Symbol.iterator],
  [Set.prototype, 'values'],
  [Map.prototype, 'keys'],
  [Map.prototype, 'values'],
  [Object, 'values'],
];

type Method<Result> = (this: unknown, argument: unknown, ...rest: unknown[]) => Result;

export class Bursts {
  /** True during a burst. Code that runs at other times has awaited something else. */
  isActive = false;
  /** The first value that the function has read although a replay gets another one. */
  unrecordedRead: UnrecordedRead | undefined;
  /** True once the function has called `AbortSignal.timeout`. */
  hasTimerSignal = false;
  /** The promises that `then` and `await` derived from each promise. */
  private readonly derived = new WeakMap<Promise<unknown>, Promise<unknown>[]>();
  /** Derived promises that only report to a race that is decided. */
  private readonly decided = new WeakSet<Promise<unknown>>();
  private readonly races = new WeakSet<Promise<unknown>>();
  /** Derived promises that have decided a race. */
  private readonly winners = new WeakSet<Promise<unknown>>();
  /** Derived promises that pass a value on without running a handler, with the promise that gets the value. */
  private readonly passing = new WeakMap<Promise<unknown>, Promise<unknown>>();
  private readonly entries: RaceEntry[] = [];
  private readonly flow = new PromiseFlow();
  private readonly pools = new Pools();
  private readonly rejected = new Map<Promise<unknown>, unknown>();
  /** Promises that were not derived from another one. */
  private readonly roots = new WeakSet<Promise<unknown>>();
  /**
   * Roots that a handler of another promise has settled. `for await` and `yield*` over an array attach such handlers,
   * and the hooks do not report to which promise.
   */
  private readonly relays = new WeakSet<Promise<unknown>>();
  /** The values that relays have given to the function. */
  private readonly relayed = new Set<unknown>();

  /** Runs `start`, which must not throw, and everything that follows from it. */
  take(start: () => void): Promise<void> {
    return new Promise((resolve) => {
      // An immediate starts with an empty microtask queue, so all new promises belong to the function.
      setImmediate(() => {
        const made: Promise<unknown>[] = [];
        // Node runs the next tick when the microtask queue is empty, and reports unhandled rejections after it.
        void Promise.resolve().then(() =>
          nextTick(() => {
            stopHook();
            for (const restore of restores) restore();
            stopReads?.();
            this.isActive = false;
            // An unhandled rejection would end the worker, although the function may await the promise later.
            for (const promise of made)
              promise.then(
                (step) => this.relays.has(promise) && isRecord(step) && this.relayed.add(step['value']),
                (error: unknown) => this.rejected.set(promise, error),
              );
            resolve();
          }),
        );
        const stopHook = this.watchPromises(made);
        const restores = [
          ...this.watchRaces(made),
          ...this.watchJoins(made),
          ...this.watchCollections(),
          this.watchCatches(),
          this.watchTimerSignals(),
        ];
        const stopReads = this.unrecordedRead
          ? undefined
          : watchUnrecordedReads((read) => (this.unrecordedRead = read));
        this.isActive = true;
        start();
      });
    });
  }

  /** Returns true if only races that are decided wait for `promise`, directly or through `then`. */
  hasLost(promise: Promise<unknown>): boolean {
    return (
      this.decided.has(promise) || (this.derived.get(promise)?.every((next) => this.hasLost(next)) ?? false)
    );
  }

  /** Returns true if the value of `promise` ends in races that it has lost, and no handler or `await` gets it. */
  hasOnlyLost(promise: Promise<unknown>): boolean {
    const receivers = this.listReceivers(promise);
    return receivers.length > 0 && receivers.every((one) => this.reportsLoss(one));
  }

  /** Returns the promises that lead to the loser of a race, and to none of `goals`. See {@link PromiseFlow}. */
  findRaced(goals: readonly Promise<unknown>[], open: readonly Promise<unknown>[]): Set<Promise<unknown>> {
    const lost = this.entries.filter(({ reporter }) => this.reportsLoss(reporter));
    const awaited = new Set(open.filter((promise) => this.derived.has(promise)));
    return this.flow.findRaced(lost, goals, awaited, this.pools);
  }

  /** Returns true if the function may have received `value` in a way that {@link hasOnlyLost} cannot see. */
  hasRelayed(value: unknown): boolean {
    return this.relayed.has(value);
  }

  private listReceivers(promise: Promise<unknown>): Promise<unknown>[] {
    return (this.derived.get(promise) ?? []).flatMap((next) => {
      const target = this.reportsLoss(next) ? undefined : this.passing.get(next);
      return target === undefined ? [next] : this.listReceivers(target);
    });
  }

  private reportsLoss(promise: Promise<unknown>): boolean {
    return this.decided.has(promise) && !this.winners.has(promise);
  }

  /** Adds new promises to `made`, and notes their relations, until the returned function is called. */
  private watchPromises(made: Promise<unknown>[]): () => void {
    let reacting: Promise<unknown> | undefined;
    return promiseHooks.createHook({
      init: (promise, parent: Promise<unknown> | undefined) => {
        made.push(promise);
        this.flow.noteCreated(promise, parent, reacting);
        if (parent === undefined) this.roots.add(promise);
        else if (this.derived.has(parent)) this.derived.get(parent)?.push(promise);
        else this.derived.set(parent, [promise]);
      },
      before: (promise) => void (reacting = promise),
      after: () => {
        reacting = undefined;
        this.pools.noteHandlerEnded();
      },
      settled: (promise) => {
        this.flow.noteSettled(promise, reacting);
        this.pools.noteSettled(promise);
        if (promise === reacting && this.roots.has(promise)) this.relays.add(promise);
        if (reacting !== undefined && this.races.has(promise)) this.winners.add(reacting);
      },
    }) as () => void;
  }

  /** Promise hooks cannot tell `Promise.race` and `Promise.any` from `Promise.all`. */
  private watchRaces(made: readonly Promise<unknown>[]): (() => void)[] {
    return RACES.map((name) =>
      wrapMethod<Promise<unknown>>(Promise, name, (original, given) => {
        const { members: contestants, collection } = this.pools.readMembers(given as Iterable<unknown>);
        const before = made.length;
        const race = original(contestants);
        const reporters = made.slice(before).filter((promise) => promise !== race);
        this.races.add(race);
        this.flow.noteRace(race, reporters);
        for (const contestant of contestants) this.addEntry(contestant);
        this.pools.noteRace(collection, contestants, race);
        const result = race.finally(() => {
          for (const promise of reporters) this.decided.add(promise);
        });
        for (const promise of reporters) this.passing.set(promise, result);
        return result;
      }),
    );
  }

  /** Call this right after the race has subscribed to `contestant`. */
  private addEntry(contestant: unknown): void {
    if (!(contestant instanceof Promise)) return;
    const reporter = this.derived.get(contestant)?.at(-1);
    if (reporter !== undefined) this.entries.push({ contestant, reporter });
  }

  private watchJoins(made: readonly Promise<unknown>[]): (() => void)[] {
    return JOINS.map((name) =>
      wrapMethod<Promise<unknown>>(Promise, name, (original, given) => {
        const { members, collection } = this.pools.readMembers(given as Iterable<unknown>);
        const before = made.length;
        const join = original(members);
        const reporters = made.slice(before).filter((promise) => promise !== join);
        this.flow.noteJoin(join, reporters);
        this.pools.noteJoin(collection, join);
        for (const promise of reporters) this.passing.set(promise, join);
        return join;
      }),
    );
  }

  /** A pool may pass a copy of its collection to a race or a join. */
  private watchCollections(): (() => void)[] {
    const { pools } = this;
    const restores = COLLECTION_READS.map(([owner, name]) =>
      wrapMethod(owner, name, (original, argument, receiver) => {
        pools.noteRead(owner === Object ? argument : receiver);
        return original(argument);
      }),
    );
    // `filter` is frequent, so it stays as it is until the function has had a race.
    if (this.entries.length === 0) return restores;
    const restoreFilter = wrapMethod<unknown[]>(Array.prototype, 'filter', (original, test, array) => {
      const rest = original(test);
      pools.noteFiltered(array as object, rest);
      return rest;
    });
    return [...restores, restoreFilter];
  }

  /** `finally` counts as a receiver, because a pool uses it to note that a wanted call is done. */
  private watchCatches(): () => void {
    return wrapMethod<Promise<unknown>>(Promise.prototype, 'catch', (original, handler) => {
      const next = original(handler);
      this.passing.set(next, next);
      return next;
    });
  }

  private watchTimerSignals(): () => void {
    return wrapMethod(AbortSignal, 'timeout', (original, delay) => {
      this.hasTimerSignal = true;
      return original(delay);
    });
  }

  /** Returns the first rejection that the function has neither awaited nor caught, unless `isExpected` accepts its error. */
  unhandled(isExpected = (_error: unknown): boolean => false): { readonly error: unknown } | undefined {
    const relayed = [...this.rejected].flatMap(([promise, error]) =>
      this.relays.has(promise) ? [error] : [],
    );
    for (const [promise, error] of this.rejected) {
      if (this.derived.has(promise) || isExpected(error)) continue;
      // Each relay has taken its error from one promise that seems to have no handler.
      if (!relayed.includes(error)) return { error };
      relayed.splice(relayed.indexOf(error), 1);
    }
    return undefined;
  }
}

/** Wraps a method until the returned function is called. The wrapper sees only its first argument. No other code runs during a burst. */
function wrapMethod<Result>(
  owner: object,
  name: PropertyKey,
  wrapper: (original: Method<Result>, argument: unknown, receiver: unknown) => Result,
): () => void {
  const original = Reflect.get(owner, name) as Method<Result>;
  Reflect.set(owner, name, function (this: unknown, argument: unknown, ...rest: unknown[]) {
    return wrapper((first) => original.call(this, first, ...rest), argument, this);
  });
  return () => void Reflect.set(owner, name, original);
}
