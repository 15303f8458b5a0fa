/**
 * Changes the entries of a CRDT, and keeps their size and their order by age up to date. Each is computed at its
 * first use, so later writes do not scan the entries.
 */
import { jsonBytes } from '../values/json';
import { LayeredMap } from './layered-map';
import { type Entries, type Sibling, byTime, inOrder, newest } from './sibling';

type Entry = readonly [key: string, siblings: readonly Sibling[]];

/** Size of the brackets and commas around an entry, in bytes of JSON. */
export const ENTRY_BYTES = 5;

// These caches never change a result, so workflows can share them.
const orders = new WeakMap<Entries, Entry[]>();
const sizes = new WeakMap<Entries, number>();
const siblingSizes = new WeakMap<Sibling, number>();

/** Sets the siblings of `key`, or deletes the key if they are undefined. All changes to a replica's entries must use it. */
export function setEntry(entries: Entries, key: string, siblings: readonly Sibling[] | undefined): void {
  const before = entries.get(key);
  if (before === siblings) return;
  if (siblings === undefined) entries.delete(key);
  else entries.set(key, siblings);

  const size = sizes.get(entries);
  if (size !== undefined) sizes.set(entries, size - measureEntry(key, before) + measureEntry(key, siblings));
  const order = orders.get(entries);
  if (order !== undefined && !reorder(order, key, before, siblings)) orders.delete(entries);
}

/** Returns independent entries. They share the base of layered ones. */
export function copyEntries(entries: Entries): Entries {
  return withSizeOf(entries, entries instanceof LayeredMap ? entries.copy((same) => same) : new Map(entries));
}

/** Returns entries that hold only their changes to `base`, which must not change any more. */
export function layerEntries(base: Entries): Entries {
  return withSizeOf(base, new LayeredMap(base));
}

/** Returns entries that no longer refer to their layers. Entries without layers are returned themselves. */
export function flattenEntries(entries: Entries): Entries {
  return entries instanceof LayeredMap ? withSizeOf(entries, new Map(entries)) : entries;
}

function withSizeOf(original: Entries, copy: Entries): Entries {
  const size = sizes.get(original);
  if (size !== undefined) sizes.set(copy, size);
  return copy;
}

/** Returns the `count` oldest entries other than that of `exceptKey`. */
export function listOldest(entries: Entries, count: number, exceptKey: string): Entry[] {
  const order = orders.get(entries) ?? inOrder(entries);
  orders.set(entries, order);
  return order
    .slice(0, count + 1)
    .filter(([key]) => key !== exceptKey)
    .slice(0, count);
}

/** Returns the size of the entries, in bytes of JSON. The error is a few bytes per entry. */
export function measureEntries(entries: Entries): number {
  const size =
    sizes.get(entries) ?? [...entries].reduce((sum, [key, siblings]) => sum + measureEntry(key, siblings), 0);
  sizes.set(entries, size);
  return size;
}

/** Moves `key` to its new position. Returns false if two keys have the same write, which needs a new stable sort. */
function reorder(
  order: Entry[],
  key: string,
  before: readonly Sibling[] | undefined,
  after: readonly Sibling[] | undefined,
): boolean {
  if (before !== undefined) {
    const [removed] = order.splice(countOlder(order, newest(before)), 1);
    if (removed?.[0] !== key) return false;
  }
  if (after === undefined) return true;
  const position = countOlder(order, newest(after));
  const next = order[position];
  order.splice(position, 0, [key, after]);
  return next === undefined || byTime(newest(next[1]), newest(after)) !== 0;
}

function countOlder(order: readonly Entry[], write: Sibling): number {
  let low = 0;
  let high = order.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const [, siblings] = order[middle] as Entry;
    if (byTime(newest(siblings), write) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function measureEntry(key: string, siblings: readonly Sibling[] | undefined): number {
  if (siblings === undefined) return 0;
  return siblings.reduce((sum, sibling) => sum + measureSibling(sibling), jsonBytes(key) + ENTRY_BYTES);
}

function measureSibling(sibling: Sibling): number {
  const size = siblingSizes.get(sibling) ?? jsonBytes(sibling) + 1;
  siblingSizes.set(sibling, size);
  return size;
}
