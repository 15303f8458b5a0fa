import { setImmediate as otherWork } from 'node:timers/promises';

/** Longest time between two pauses, in ms. */
const SLICE = 20;

/** Pauses a long computation regularly, so that the event loop can run other work such as heartbeats. */
export class Pauses {
  private last = performance.now();

  /** Lets other work run if the last pause was more than {@link SLICE} ms ago. */
  async pause(): Promise<void> {
    if (performance.now() - this.last < SLICE) return;
    await otherWork();
    this.last = performance.now();
  }
}
