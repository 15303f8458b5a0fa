/**
 * Ranks passages with BM25+ over weighted fields (Robertson & Zaragoza 2009; Lv & Zhai 2011). All shards use
 * the same statistics, so the score of a passage does not depend on how the documents were divided.
 */

/** Statistics of a set of passages for ranking. Statistics of several sets can be added. */
export interface PassageStatistics {
  readonly passages: number;
  /** Total number of words. */
  readonly words: number;
  /** Number of passages that mention each concept. */
  readonly containing: readonly number[];
  /** Number of documents that mention each concept. Absent in data of earlier versions. */
  readonly documents?: number[] | undefined;
  /** Number of documents that are about each concept. Absent in data of earlier versions. */
  readonly about?: number[] | undefined;
}

/** Data of one passage for ranking. */
export interface RankedText {
  readonly words: number;
  /**
   * Weighted number of mentions per concept. A mention in the text counts once, in the heading twice, in the
   * path one and a half times.
   */
  readonly counts: readonly number[];
}

const SATURATION = 1.2;
const LENGTH_EFFECT = 0.5;
const PRESENCE = 0.25;
/**
 * Minimum length as a share of the mean. Without it, a title with one sentence would rank above a section.
 */
const SHORTEST = 0.6;

export function sumStatistics(
  all: readonly PassageStatistics[],
  concepts: number,
): PassageStatistics & { readonly containing: number[] } {
  const total = (field: 'containing' | 'documents' | 'about'): number[] =>
    Array.from({ length: concepts }, (_, at) => all.reduce((sum, one) => sum + (one[field]?.[at] ?? 0), 0));
  return {
    passages: all.reduce((sum, one) => sum + one.passages, 0),
    words: all.reduce((sum, one) => sum + one.words, 0),
    containing: total('containing'),
    documents: total('documents'),
    about: total('about'),
  };
}

/** Returns the weight of each concept. Rare concepts have higher weights. Weights are never negative. */
export function conceptWeights(statistics: PassageStatistics): number[] {
  return statistics.containing.map((count) => rarity(count, statistics.passages));
}

/** Returns the inverse document frequency of BM25, shifted so that it is never negative. */
export function rarity(containing: number, total: number): number {
  return Math.log(1 + (total - containing + 0.5) / (containing + 0.5));
}

/** Returns the score of a passage. `weights` has one number per concept. */
export function score(
  passage: RankedText,
  weights: readonly number[],
  statistics: PassageStatistics,
): number {
  const factor = lengthFactor(passage.words, statistics);
  let sum = 0;
  weights.forEach((weight, index) => {
    const count = passage.counts[index] ?? 0;
    if (count > 0) sum += weight * (saturated(count, factor) + PRESENCE);
  });
  return sum;
}

/**
 * Returns a value from 0 to 2.2 for a number of mentions. Each further mention adds less. `factor` is the
 * {@link lengthFactor}.
 */
export function saturated(count: number, factor: number): number {
  return (count * (SATURATION + 1)) / (count + SATURATION * factor);
}

/** Returns 1 for a passage of mean length and more for a longer one. */
export function lengthFactor(words: number, statistics: PassageStatistics): number {
  const mean = statistics.words / Math.max(1, statistics.passages);
  const length = Math.max(words, mean * SHORTEST) / Math.max(1, mean);
  return 1 - LENGTH_EFFECT + LENGTH_EFFECT * length;
}

/** Returns the weighted share of the concepts that are mentioned, 0 to 1. */
export function coverage(counts: readonly number[], weights: readonly number[]): number {
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  if (total === 0) return 0;
  const named = weights.reduce((sum, weight, index) => sum + ((counts[index] ?? 0) > 0 ? weight : 0), 0);
  return named / total;
}
