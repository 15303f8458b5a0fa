/**
 * Runs an async function in turns. A turn lasts until all promises that can settle without I/O have settled, so
 * the function does the same for the same order of results.
 */
import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import { promiseHooks } from 'node:v8';

export class Turns {
  /** True during a turn. Code that runs at other times has awaited something else. */
  isActive = false;
  private readonly awaited = new WeakSet<Promise<unknown>>();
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
            this.isActive = false;
            // An unhandled rejection would end the worker, although the function may await the promise later.
            for (const promise of made) promise.catch((error: unknown) => this.rejected.set(promise, error));
            resolve();
          }),
        );
        const stopHook = promiseHooks.onInit((promise, parent) => {
          made.push(promise);
          if (parent !== undefined) this.awaited.add(parent);
        }) as () => void;
        this.isActive = true;
        start();
      });
    });
  }

  /** Returns the first rejection that the function has neither awaited nor caught. */
  unhandled(): { readonly error: unknown } | undefined {
    for (const [promise, error] of this.rejected) if (!this.awaited.has(promise)) return { error };
    return undefined;
  }
}
