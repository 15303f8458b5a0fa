/** The figures of a rehearsal, for the command line and the workbench. */
import { type ModelUsage, totalOf } from '../../../core/budget/usage';
import { dollars } from '../../../format/usage';

export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}

export function formatCost(usage: readonly ModelUsage[]): string {
  const { microUsd, tokens } = totalOf(usage);
  if (!usage.some(({ unpriced }) => unpriced)) return dollars(microUsd);
  return microUsd > 0
    ? `at least ${dollars(microUsd)}`
    : `${formatCount(tokens, 'token')} at an unknown price`;
}
