/** A model's delegates write their findings next to their tool calls, and end with a few words. */
import { findMember } from './cast';
import type { Played } from './ledger';
import { type Outcome, findReceipt } from './outcome';

/** Longer than any last answer. */
export const FINDINGS = 'These are the findings of my work so far. '.repeat(4).trim();

export function writesFindings({ agent, call, parent }: Played): boolean {
  const isCalledByModel =
    call.kind === 'call' && parent !== undefined && findMember(parent.agent).kind === 'model';
  return isCalledByModel && findMember(agent).output === undefined;
}

export function checkFindings({ ledger }: Outcome): string[] {
  return [...ledger.actors.keys()].flatMap((caller) =>
    ledger.listGiven(caller).flatMap((given) => {
      const delegate = ledger.actors.get(findReceipt(ledger, caller, given) ?? '');
      if (delegate === undefined || given.text === undefined || !writesFindings(delegate)) return [];
      const hasWritten = delegate.turns.some(({ moves }) => moves.length > 0 && moves[0]?.kind !== 'answer');
      return hasWritten && !given.text.includes(FINDINGS)
        ? `${caller} lacks the findings of ${delegate.receipt}`
        : [];
    }),
  );
}
