import { canonicalJson } from '../../../core/values/json';
import type { Evaluation, ScoredRow } from './read-evaluation';

export interface ChangedRow {
  readonly before: ScoredRow;
  readonly after: ScoredRow;
}

/** The differences from an earlier evaluation. */
export interface Comparison extends Pick<Evaluation, 'id' | 'score' | 'scorer'> {
  /** The largest changes come first. */
  readonly better: readonly ChangedRow[];
  readonly worse: readonly ChangedRow[];
  /** Number of rows with the same score. */
  readonly same: number;
  /** Number of rows that only the new evaluation has. */
  readonly added: number;
  /** Number of rows that only the earlier evaluation has. */
  readonly removed: number;
}

/** Rows with the same input are paired by these details, from the most to the least specific. */
const PAIRINGS: readonly ((row: ScoredRow) => unknown)[] = [
  ({ key, expected, score }) => [key, expected, score],
  ({ key, expected }) => [key, expected],
  ({ key }) => key,
];

export function compareEvaluations(earlier: Evaluation, rows: readonly ScoredRow[]): Comparison {
  const [removed, added] = [new Set(earlier.rows), new Set(rows)];
  const pairs: ChangedRow[] = [];
  for (const pairing of PAIRINGS) {
    const groups = new Map<string, ScoredRow[]>();
    for (const row of [...removed].toReversed()) {
      const key = canonicalJson(pairing(row));
      if (groups.get(key)?.push(row) === undefined) groups.set(key, [row]);
    }
    for (const after of added) {
      const before = groups.get(canonicalJson(pairing(after)))?.pop();
      if (before === undefined) continue;
      pairs.push({ before, after });
      removed.delete(before);
      added.delete(after);
    }
  }
  const change = ({ before, after }: ChangedRow): number => after.score - before.score;
  pairs.sort((a, b) => Math.abs(change(b)) - Math.abs(change(a)) || a.after.row - b.after.row);
  return {
    id: earlier.id,
    score: earlier.score,
    scorer: earlier.scorer,
    better: pairs.filter((pair) => change(pair) > 0),
    worse: pairs.filter((pair) => change(pair) < 0),
    same: pairs.filter((pair) => change(pair) === 0).length,
    added: added.size,
    removed: removed.size,
  };
}
