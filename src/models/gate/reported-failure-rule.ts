/** A result such as `{ success: false }` may hide a lost reply. So an equal call runs only if its key protects it. */
import { countAs } from '../../core/delegation/call-outcome';
import { askOrRefuse } from './doubts';
import type { EarlierCall, Rule } from './types';
import { isEqual } from './write-rules';

/** Steps may be waiting for a question with this sentence, so it must not change. */
export const REPORTED = 'An equal call has reported a failure, but may have had its effect.';

export const guardReportedFailure: Rule = (facts) => {
  const { rights, hasBegun, history } = facts;
  if (hasBegun || !history?.isWrite || rights.repeatable) return undefined;
  const last = history.calls.findLast((call) => isEqual(call, facts) && hasReturned(call))?.outcome;
  if (last?.kind !== 'failed' || (last.hasReadKey && !rights.hasNoKey)) return undefined;
  return askOrRefuse(facts, 'reportedFailure', { repeatsReported: true }, REPORTED);
};

function hasReturned({ outcome }: EarlierCall): boolean {
  return outcome.kind === 'failed' ? outcome.isReported === true : countAs(outcome) === 'done';
}
