/** Compares by code unit. Unlike with `localeCompare`, the order is the same on every machine. */
export function byCodeUnit(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}
