import { MICRO, type MarkedCost, type ModelUsage, sumCost, totalOf } from '../core/budget/usage';
import { countOf } from '../core/text/count-of';

/**
 * Formats the usage of models: `3 calls, 1,234 tokens, $0.0123`. Adds the number of calls whose cost
 * is an estimate.
 */
export function formatUsage(usage: readonly ModelUsage[]): string {
  const { calls, tokens } = totalOf(usage);
  const unseen = usage.reduce((sum, row) => sum + row.unseen, 0);
  return [
    countOf(calls, 'call'),
    `${tokens.toLocaleString('en-US')} ${tokens === 1 ? 'token' : 'tokens'}`,
    formatPrice(usage),
    ...(unseen === 0 ? [] : [`${unseen} estimated`]),
  ].join(', ');
}

export function formatPrice(usage: readonly ModelUsage[]): string {
  const unpriced = usage.filter((row) => row.unpriced === true).length;
  if (unpriced === usage.length) return 'price unknown';
  return unpriced === 0 ? formatCost(usage) : `at least ${dollars(totalOf(usage).microUsd)}`;
}

/** Formats the sum of costs, and marks it if it includes an estimate: `$0.0123`, `about $0.0123`. */
export function formatCost(costs: readonly MarkedCost[]): string {
  const { microUsd, unseen } = sumCost(costs);
  const isEstimate = microUsd > 0 && unseen !== undefined;
  return `${isEstimate ? 'about ' : ''}${dollars(microUsd)}`;
}

/** Formats millionths of a US dollar: `$0`, `$0.000012`, `$0.0123`, `$12.35`. */
export function dollars(microUsd: number): string {
  if (microUsd === 0) return '$0';
  const usd = microUsd / MICRO;
  if (usd >= 1) return `$${usd.toFixed(2)}`;
  return `$${usd.toFixed(usd >= 0.01 ? 4 : 6)}`;
}
