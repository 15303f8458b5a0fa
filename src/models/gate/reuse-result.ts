/** The texts for a call that gets the result of an equal one. */
import type { Decision } from '../../core/event-log/decision';

export function describeReuse(
  name: string,
  hasResult: boolean,
): { readonly note: string; readonly decision: Decision } {
  const result = hasResult ? 'This is its result.' : 'You have read its result.';
  return {
    note: `[The call did not run again, because an equal one has completed. ${result} Only if the work must be done once more, repeat the call, and a person decides.]`,
    decision: {
      type: 'callReused',
      rationale: `The call of ${name} did not run again, because an equal one had completed`,
    },
  };
}
