/** Measures how late the event loop of this process is, and whether its memory is nearly full. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

export interface Load {
  /** Recent delay of the event loop, in ms. */
  readonly delay: number;
  readonly isMemoryLow: boolean;
}

/** Calls `report` regularly with the load. Returns a function that stops it. */
export type WatchLoad = (report: (load: Load) => void) => () => void;

const SAMPLE_INTERVAL = 50;
/** Share of a delay that still counts in the next sample. */
const DECAY = 0.7;
/** Share of the heap limit, or of the memory of the container or machine, from which memory is low. */
const MEMORY_SHARE = 0.7;

export const watchLoad: WatchLoad = (report) => {
  // The limit of the container is 0 or a huge number if there is none.
  const memory = Math.min(process.constrainedMemory() || Infinity, totalmem());
  let last = performance.now();
  let delay = 0;
  const timer = setInterval(() => {
    const now = performance.now();
    delay = Math.max(now - last - SAMPLE_INTERVAL, delay * DECAY);
    last = now;
    const heap = getHeapStatistics();
    const share = Math.max(heap.used_heap_size / heap.heap_size_limit, readMemoryUse() / memory);
    report({ delay, isMemoryLow: share > MEMORY_SHARE });
  }, SAMPLE_INTERVAL).unref();
  return () => clearInterval(timer);
};

/** Returns bytes. Node reads them from a file, which fails if the process has no descriptor left. */
function readMemoryUse(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return Infinity;
  }
}
