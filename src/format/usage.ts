import { MICRO, type ModelUsage, totalOf } from '../core/usage';
import { countOf } from '../core/count-of';

/**
 * Formats the usage of models: `3 calls, 1,234 tokens, $0.0123`. Adds the number of calls with an unknown
 * outcome.
 */
export function formatUsage(usage: readonly ModelUsage[]): string {
  const { calls, tokens } = totalOf(usage);
  const unseen = usage.reduce((sum, row) => sum + row.unseen, 0);
  return [
    countOf(calls, 'call'),
    `${tokens.toLocaleString('en-US')} ${tokens === 1 ? 'token' : 'tokens'}`,
    formatPrice(usage),
    ...(unseen === 0 ? [] : [`${unseen} with unknown outcome`]),
  ].join(', ');
}

function formatPrice(usage: readonly ModelUsage[]): string {
  const unpriced = usage.filter((row) => row.unpriced === true).length;
  if (unpriced === usage.length) return 'price unknown';
  const { microUsd } = totalOf(usage);
  return `${unpriced === 0 ? '' : 'at least '}${dollars(microUsd)}`;
}

/** Formats millionths of a US dollar: `$0`, `$0.000012`, `$0.0123`, `$12.35`. */
export function dollars(microUsd: number): string {
  if (microUsd === 0) return '$0';
  const usd = microUsd / MICRO;
  if (usd >= 1) return `$${usd.toFixed(2)}`;
  return `$${usd.toFixed(usd >= 0.01 ? 4 : 6)}`;
}
