import type { GateFacts, Ruling, Terms } from './types';

/** Asks a person about a write that may repeat an effect. Refuses it if its agent cannot ask. `doubt`: a sentence. */
export function askOrRefuse(
  { name, cannotAsk }: GateFacts,
  reason: 'unknownOutcome' | 'reportedFailure' | 'regenerated',
  terms: Terms,
  doubt: string,
): Ruling {
  if (!cannotAsk) return { kind: 'ask', reason, terms: { asks: 'always', ...terms } };
  const rationale = `The call of ${name} did not run, because it may repeat an effect`;
  const message = `${rationale}. ${doubt} Finish without it, and say so.`;
  return { kind: 'refuse', reason: 'doubt', rationale, message };
}
