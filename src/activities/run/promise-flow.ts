/**
 * Tracks which promises lead to which, so that a call can be traced through `then` and async functions to a race.
 * It follows control flow, and cannot see what a handler does with a value. So its results are only doubts.
 */
import type { Pools } from './pools';

type AnyPromise = Promise<unknown>;

/** One contestant in one race. */
export interface RaceEntry {
  readonly contestant: AnyPromise;
  /** The promise that reports the contestant's result to the race. */
  readonly reporter: AnyPromise;
}

export class PromiseFlow {
  /** The parent of each promise, and the handlers that have created or settled it. */
  private readonly causes = new WeakMap<AnyPromise, AnyPromise[]>();
  /** The reporters of each race. Only the winner is a cause. */
  private readonly reporters = new WeakMap<AnyPromise, readonly AnyPromise[]>();
  /** Pending promises without a parent, such as those of running async functions. */
  private readonly pendingRoots = new WeakSet<AnyPromise>();

  noteCreated(promise: AnyPromise, parent: AnyPromise | undefined, handler: AnyPromise | undefined): void {
    if (parent === undefined) this.pendingRoots.add(promise);
    this.addCause(promise, parent);
    this.addCause(promise, handler);
  }

  noteSettled(promise: AnyPromise, handler: AnyPromise | undefined): void {
    this.pendingRoots.delete(promise);
    this.addCause(promise, handler);
  }

  noteRace(race: AnyPromise, reporters: readonly AnyPromise[]): void {
    this.pendingRoots.delete(race);
    this.reporters.set(race, reporters);
  }

  /** Notes a `Promise.all` or `Promise.allSettled`. */
  noteJoin(join: AnyPromise, reporters: readonly AnyPromise[]): void {
    this.pendingRoots.delete(join);
    for (const reporter of reporters) this.addCause(join, reporter);
  }

  /**
   * Returns the promises that lead to a contestant of `lost`, and to none of `goals`. `open`: the promises of the calls
   * that have no result yet. `pools`: a contestant has not lost if a goal has waited for the rest of its pool.
   */
  findRaced(
    lost: readonly RaceEntry[],
    goals: readonly AnyPromise[],
    open: ReadonlySet<AnyPromise>,
    pools: Pools,
  ): Set<AnyPromise> {
    if (lost.length === 0) return new Set();
    const used = collect(goals, (promise) => this.causes.get(promise) ?? []);
    const isUnused = (promise: AnyPromise): boolean => !used.has(promise);
    const traceBack = (starts: readonly AnyPromise[]): Set<AnyPromise> =>
      collect(starts.filter(isUnused), (promise) =>
        [...(this.causes.get(promise) ?? []), ...(this.reporters.get(promise) ?? [])].filter(isUnused),
      );
    const contestants = lost.map(({ contestant }) => contestant).filter((one) => !pools.isJoined(one, used));
    const raced = traceBack(contestants);
    // The hooks do not report what a running async function awaits, so it may be any open call.
    const hasRunningLoser = [...raced].some((one) => this.pendingRoots.has(one) && !open.has(one));
    return hasRunningLoser ? traceBack([...contestants, ...open]) : raced;
  }

  private addCause(promise: AnyPromise, cause: AnyPromise | undefined): void {
    if (cause !== undefined && cause !== promise) this.causes.getOrInsert(promise, []).push(cause);
  }
}

/** Returns `starts` and all promises that `listNext` leads to. */
function collect(
  starts: readonly AnyPromise[],
  listNext: (promise: AnyPromise) => readonly AnyPromise[],
): Set<AnyPromise> {
  const found = new Set(starts);
  for (const promise of found) for (const next of listNext(promise)) found.add(next);
  return found;
}
