/**
 * Returns the wait in ms after `count` consecutive failures. It doubles from `initial` up to `maximum`. 0 if
 * there were no failures.
 */
export function backoff(count: number, initial: number, maximum: number): number {
  return count <= 0 ? 0 : Math.min(maximum, initial * 2 ** (count - 1));
}
