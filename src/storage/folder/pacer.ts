import { setImmediate } from 'node:timers/promises';

const SLICE = 10;

/** Divides synchronous work into slices of 10 ms. For many small files, it is several times faster than promises. */
export class Pacer {
  private since = performance.now();

  get isDue(): boolean {
    return performance.now() - this.since > SLICE;
  }

  async pause(): Promise<void> {
    await setImmediate();
    this.since = performance.now();
  }
}
