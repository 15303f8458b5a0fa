/**
 * Runs an async function in bursts. A burst lasts until all promises that can settle without I/O have settled, so
 * the function does the same for the same order of results.
 */
import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import { promiseHooks } from 'node:v8';
import { type UnrecordedRead, watchUnrecordedReads } from './unrecorded-reads';

const RACES = ['race', 'any'] as const;
type Race = (contestants: readonly unknown[]) => Promise<unknown>;

export class Bursts {
  /** True during a burst. Code that runs at other times has awaited something else. */
  isActive = false;
  /** The first value that the function has read although a replay gets another one. */
  unrecordedRead: UnrecordedRead | undefined;
  /** The promises that `then` and `await` derived from each promise. */
  private readonly derived = new WeakMap<Promise<unknown>, Promise<unknown>[]>();
  /** Derived promises that only report to a race that is decided. */
  private readonly decided = new WeakSet<Promise<unknown>>();
  private readonly rejected = new Map<Promise<unknown>, unknown>();
  /** Promises that were not derived from another one. */
  private readonly roots = new WeakSet<Promise<unknown>>();
  /**
   * Roots that a handler of another promise has settled. `for await` and `yield*` over an array attach such handlers,
   * and the hooks do not report to which promise.
   */
  private readonly relays = new WeakSet<Promise<unknown>>();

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
            stopWatching();
            stopReads?.();
            this.isActive = false;
            // An unhandled rejection would end the worker, although the function may await the promise later.
            for (const promise of made) promise.catch((error: unknown) => this.rejected.set(promise, error));
            resolve();
          }),
        );
        const stopHook = this.watchPromises(made);
        const stopWatching = this.watchRaces(made);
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

  /** Adds new promises to `made`, and notes their relations, until the returned function is called. */
  private watchPromises(made: Promise<unknown>[]): () => void {
    let reacting: Promise<unknown> | undefined;
    return promiseHooks.createHook({
      init: (promise, parent: Promise<unknown> | undefined) => {
        made.push(promise);
        if (parent === undefined) this.roots.add(promise);
        else if (this.derived.has(parent)) this.derived.get(parent)?.push(promise);
        else this.derived.set(parent, [promise]);
      },
      before: (promise) => void (reacting = promise),
      after: () => void (reacting = undefined),
      settled: (promise) => {
        if (promise === reacting && this.roots.has(promise)) this.relays.add(promise);
      },
    }) as () => void;
  }

  /**
   * Wraps `Promise.race` and `Promise.any` until the returned function is called. Promise hooks cannot tell them
   * from `Promise.all`. No other code runs during a burst.
   */
  private watchRaces(made: readonly Promise<unknown>[]): () => void {
    const { decided } = this;
    const originals = RACES.map((name) => [name, Reflect.get(Promise, name) as Race] as const);
    for (const [name, original] of originals) {
      Reflect.set(Promise, name, function (this: unknown, given: Iterable<unknown>) {
        const contestants = [...given];
        const before = made.length;
        const race = original.call(this, contestants);
        const reporters = made.slice(before).filter((promise) => promise !== race);
        return race.finally(() => {
          for (const promise of reporters) decided.add(promise);
        });
      });
    }
    return () => {
      for (const [name, original] of originals) Reflect.set(Promise, name, original);
    };
  }

  /** Returns the first rejection that the function has neither awaited nor caught. */
  unhandled(): { readonly error: unknown } | undefined {
    const relayed = [...this.rejected].flatMap(([promise, error]) =>
      this.relays.has(promise) ? [error] : [],
    );
    for (const [promise, error] of this.rejected) {
      if (this.derived.has(promise)) continue;
      // Each relay has taken its error from one promise that seems to have no handler.
      if (!relayed.includes(error)) return { error };
      relayed.splice(relayed.indexOf(error), 1);
    }
    return undefined;
  }
}
