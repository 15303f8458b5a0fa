import { type Vector, similarity } from './vectors';

const RELEVANCE_SHARE = 0.7;

/** An option for {@link chooseDiverse}. */
export interface Choice {
  /** 0 or more. Higher is better. */
  readonly relevance: number;
  readonly vector: Vector;
}

/**
 * Selects relevant options that differ from each other, by maximal marginal relevance (Carbonell & Goldstein
 * 1998). Selects at most `maximum` options, and none with less than `floor` (0 to 1) of the highest
 * relevance. Returns indexes in the order of selection. If two options are equal, the first one wins.
 */
export function chooseDiverse(choices: readonly Choice[], maximum: number, floor: number): number[] {
  const best = Math.max(0, ...choices.map((choice) => choice.relevance));
  if (best === 0) return [];
  const open = new Set(choices.keys());
  for (const index of open) if ((choices[index]?.relevance ?? 0) < floor * best) open.delete(index);
  const nearest = choices.map(() => 0);
  const taken: number[] = [];
  while (taken.length < maximum && open.size > 0) {
    const next = argMax(open, (index) => {
      const relevance = (choices[index]?.relevance ?? 0) / best;
      return RELEVANCE_SHARE * relevance - (1 - RELEVANCE_SHARE) * (nearest[index] ?? 0);
    });
    taken.push(next);
    open.delete(next);
    const chosen = choices[next]?.vector ?? new Map<string, number>();
    for (const index of open) {
      nearest[index] = Math.max(nearest[index] ?? 0, similarity(chosen, choices[index]?.vector ?? new Map()));
    }
  }
  return taken;
}

function argMax(indexes: Iterable<number>, valueOf: (index: number) => number): number {
  let best = -1;
  let highest = Number.NEGATIVE_INFINITY;
  for (const index of indexes) {
    const value = valueOf(index);
    if (value > highest) [best, highest] = [index, value];
  }
  return best;
}
