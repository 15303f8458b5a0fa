import type { Json } from '../values/json';
import type { Dot, ReplicaId } from './causal-context';
import type { StringMap } from './layered-map';

/**
 * The value that one operation wrote under a key, with the operation's dot and hybrid time. `term`: the term
 * of the leader that decided the value, or 0. `author`: the agent that wrote it, which the replica may not belong to.
 */
export type Sibling = readonly [
  replica: ReplicaId,
  counter: number,
  ms: number,
  logical: number,
  value: Json,
  term?: number,
  author?: string,
];

/**
 * Siblings by key. A key has several siblings if they were written concurrently. They are sorted by dot, so
 * that equal entries compare as equal.
 */
export type Entries = StringMap<readonly Sibling[]>;

export function dotOf([replica, counter]: Sibling): Dot {
  return [replica, counter];
}

export function valueOf(sibling: Sibling): Json {
  return sibling[4];
}

export function termOf(sibling: Sibling): number {
  return sibling[5] ?? 0;
}

export function authorOf(sibling: Sibling): string | undefined {
  return sibling[6];
}

export function isSameDot(a: Sibling | Dot, b: Sibling | Dot): boolean {
  return a[1] === b[1] && a[0] === b[0];
}

export function byDot(a: Sibling, b: Sibling): number {
  return byText(a[0], b[0]) || a[1] - b[1];
}

/** Compares by hybrid time, then by replica. The order is total and the same on all replicas. */
export function byTime(a: Sibling, b: Sibling): number {
  return a[2] - b[2] || a[3] - b[3] || byDot(a, b);
}

/** Returns the sibling that was written last. `siblings` must not be empty. */
export function newest(siblings: readonly Sibling[]): Sibling {
  return greatest(siblings, byTime);
}

/**
 * Returns the sibling that wins in a register: the one with the highest term, then the latest one. `siblings`
 * must not be empty.
 */
export function winner(siblings: readonly Sibling[]): Sibling {
  return greatest(siblings, (a, b) => termOf(a) - termOf(b) || byTime(a, b));
}

/** Returns the entries in the order in which they were last written. */
export function inOrder(entries: Entries): (readonly [key: string, siblings: readonly Sibling[]])[] {
  const dated = [...entries].map(([key, siblings]) => ({ key, siblings, last: newest(siblings) }));
  return dated.sort((a, b) => byTime(a.last, b.last)).map(({ key, siblings }) => [key, siblings]);
}

function greatest(siblings: readonly Sibling[], order: (a: Sibling, b: Sibling) => number): Sibling {
  return siblings.reduce((best, one) => (order(one, best) > 0 ? one : best));
}

/** Compares by code unit, so that the order is the same in every locale. */
function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
