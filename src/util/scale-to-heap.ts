import { getHeapStatistics } from 'node:v8';

/** The heap from which caches have their full size. They count JSON, which takes 3 to 5 times the space once parsed. */
const FULL_HEAP_BYTES = 4 * 1024 ** 3;

/** Returns the limit of a cache in bytes: `fullBytes`, or proportionally less in a process with a smaller heap. */
export function scaleToHeap(
  fullBytes: number,
  heapBytes: number = getHeapStatistics().heap_size_limit,
): number {
  return Math.floor(fullBytes * Math.min(1, heapBytes / FULL_HEAP_BYTES));
}
