import { omitUndefined } from '../../../core/values/omit-undefined';
import type { Evaluation, ScoredRow } from './read-evaluation';

type Summary = Pick<Evaluation, 'score' | 'interval' | 'min' | 'passed' | 'failed' | 'unscored' | 'latency'>;

/** The 97.5% quantile of the normal distribution. */
const Z = 1.959964;

export function summarize(rows: readonly ScoredRow[], min: number | undefined): Summary {
  // Without rounding, ten scores of 0.1 have a mean below 0.1.
  const score = Number((rows.reduce((sum, row) => sum + row.score, 0) / rows.length).toFixed(10));
  const failed = rows.filter(({ kind }) => kind === 'failed').length;
  const unscored = rows.filter(({ kind }) => kind === 'unscored').length;
  const passed = unscored === 0 && (min === undefined ? failed === 0 : score >= Number(min.toFixed(10)));
  const interval = wilsonInterval(score, rows.length);
  return { score, interval, passed, failed, unscored, ...omitUndefined({ min, latency: latencyOf(rows) }) };
}

/** Returns Wilson's interval for 95%. It is wider than necessary if scores lie between 0 and 1. */
function wilsonInterval(mean: number, count: number): [number, number] {
  const weight = (Z * Z) / count;
  const center = (mean + weight / 2) / (1 + weight);
  const radius = Math.sqrt(weight * (mean * (1 - mean) + weight / 4)) / (1 + weight);
  return [mean === 0 ? 0 : center - radius, mean === 1 ? 1 : center + radius];
}

function latencyOf(rows: readonly ScoredRow[]): Evaluation['latency'] {
  const times = rows.flatMap((row) => (row.kind === 'failed' ? [] : row.milliseconds)).sort((a, b) => a - b);
  const quantile = (share: number): number => times[Math.ceil(share * times.length) - 1] ?? 0;
  return times.length === 0 ? undefined : { median: quantile(0.5), p95: quantile(0.95), max: quantile(1) };
}
