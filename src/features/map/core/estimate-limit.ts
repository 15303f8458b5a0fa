import { type Shortfall, type Spent, neededFor } from '../../../core/budget/account';
import { maximumOf } from '../../../core/budget/budget';
import type { RowCounts } from '../../../core/delegation/map';
import { MICRO, totalOf } from '../../../core/budget/usage';

/** Later rows may use more than the first ones. */
const MARGIN = 1.2;

/** The limit that a map has reached, and the number of rows that it runs at once. */
export interface ReachedLimit {
  readonly short: Shortfall;
  readonly atOnce: number;
}

/** Estimates the limit with which the remaining rows of a map finish. Undefined for `depth` and `wallTime`. */
export function estimateLimit(
  { short, atOnce }: ReachedLimit,
  rows: RowCounts,
  ofCompleted: Spent,
): number | undefined {
  const { limit, used, reserved, asked } = short;
  const { total = 0, completed, failed, spent } = rows;
  const left = total - completed - failed;
  if (limit === 'depth' || limit === 'wallTime' || left <= 0) return undefined;
  const concurrent = Math.min(atOnce, left);
  const inUnit = (amount: Spent): number => (limit === 'money' ? amount.microUsd / MICRO : amount[limit]);
  const ofAll = { ...totalOf(Object.values(spent).flat()), steps: used + reserved };
  const perStarted = inUnit(ofAll) / (completed + failed + concurrent);
  // Short rows complete first, so the started rows may have used more already. Without a completed row to go by,
  // assume that each row needs one more call.
  const perRow =
    inUnit(ofCompleted) > 0
      ? Math.max(inUnit(ofCompleted) / Math.max(1, completed), perStarted)
      : Math.max(perStarted, asked) + asked;
  // A running call reserves the cost of its longest answer.
  const reservations = limit === 'tokens' || limit === 'money' ? concurrent * asked : 0;
  const estimate = roundUp(
    Math.max(neededFor(short), used + reserved + left * perRow * MARGIN + reservations),
  );
  return Math.min(maximumOf(limit), limit === 'money' ? Number(estimate.toFixed(6)) : Math.ceil(estimate));
}

/** Rounds up to two significant digits. */
function roundUp(amount: number): number {
  const unit = 10 ** (Math.floor(Math.log10(Math.max(amount, 1 / MICRO))) - 1);
  return Number((Math.ceil(amount / unit) * unit).toPrecision(3));
}
