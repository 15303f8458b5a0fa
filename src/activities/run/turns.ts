/**
 * Runs an async function in turns. A turn lasts until all promises that can settle without I/O have settled, so
 * the function does the same for the same order of results.
 */
import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import { promiseHooks } from 'node:v8';

const RACES = ['race', 'any'] as const;
type Race = (contestants: readonly unknown[]) => Promise<unknown>;

export class Turns {
  /** True during a turn. Code that runs at other times has awaited something else. */
  isActive = false;
  /** The promises that `then` and `await` derived from each promise. */
  private readonly derived = new WeakMap<Promise<unknown>, Promise<unknown>[]>();
  /** Derived promises that only report to a race that is decided. */
  private readonly decided = new WeakSet<Promise<unknown>>();
  private readonly rejected = new Map<Promise<unknown>, unknown>();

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
            this.isActive = false;
            // An unhandled rejection would end the worker, although the function may await the promise later.
            for (const promise of made) promise.catch((error: unknown) => this.rejected.set(promise, error));
            resolve();
          }),
        );
        const stopHook = promiseHooks.onInit((promise, parent) => {
          made.push(promise);
          if (parent === undefined) return;
          const siblings = this.derived.get(parent);
          if (siblings === undefined) this.derived.set(parent, [promise]);
          else siblings.push(promise);
        }) as () => void;
        const stopWatching = this.watchRaces(made);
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

  /**
   * Wraps `Promise.race` and `Promise.any` until the returned function is called. Promise hooks cannot tell them
   * from `Promise.all`. No other code runs during a turn.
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
    for (const [promise, error] of this.rejected) if (!this.derived.has(promise)) return { error };
    return undefined;
  }
}
