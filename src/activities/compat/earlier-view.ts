import { usesEarlierLayout } from '../../storage/compat/earlier-layout';

/**
 * Returns true while agents must read knowledge as in 0.6.0, because such a worker may run their next attempt.
 * This has a separate variable, because the earlier layout also reopens closed budgets without their usage.
 */
export function usesEarlierView(): boolean {
  return process.env['CADRE_EARLIER_KNOWLEDGE'] === '1' || usesEarlierLayout();
}
