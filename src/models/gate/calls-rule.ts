import { countOf } from '../../core/text/count-of';
import type { Refusal, Rule } from './types';

/** Applies the option `calls`: no call exceeds its `max`, and no handoff comes before each `min` is met. */
export const refuseByCalls: Rule = ({ kind, name, count, hasBegun }) => {
  if (count === undefined) return undefined;
  const { max, fits, missing } = count;
  if (kind === 'handoff') {
    // A deployment may have added the option since the handoff began.
    if (missing === '' || hasBegun) return undefined;
    return refuse(
      `The call of ${name} did not run, because these calls must complete before it: ${missing}. Call it again when you have their results.`,
    );
  }
  if (fits) return undefined;
  const refusal = `The call of ${name} did not run, because its limit of ${countOf(max, 'call')} is reached.`;
  return refuse(missing === '' ? refusal : `${refusal} Still missing: ${missing}.`);
};

function refuse(message: string): Refusal {
  return { kind: 'refuse', reason: 'calls', rationale: message, message };
}
