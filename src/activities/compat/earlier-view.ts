import { usesEarlierLayout } from '../../storage/compat/earlier-layout';

/**
 * Returns true while agents must read knowledge as in 0.6.0, because such a worker may run their next attempt.
 * Those workers need no more than that. The earlier layout would also reopen their closed budgets without the usage.
 */
export function usesEarlierView(): boolean {
  return process.env['CADRE_EARLIER_KNOWLEDGE'] === '1' || usesEarlierLayout();
}
