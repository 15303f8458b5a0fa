/** The rules on the options `approval` and `remembers` of a delegate. `rules.ts` lists them. */
import { findMember } from './cast';
import type { Ledger, Played } from './ledger';
import { type Outcome, findRelied } from './outcome';
import { shareMemory } from './undo-rules';

export function checkApprovals({ ledger }: Outcome): string[] {
  return [...ledger.actors.values()]
    .filter(({ parent, agent }) => parent && findMember(parent.agent).approvals?.includes(agent))
    .filter(({ isApproved }) => !isApproved)
    .map(({ receipt, parent }) => `${receipt} ran for ${parent?.receipt} without a yes`);
}

/** Returns the actors of the earlier calls in the conversation of a delegate with `remembers`. */
export function listEarlierCalls(ledger: Ledger, actor: Played): Played[] {
  const actors = [...ledger.actors.values()];
  return actors
    .slice(0, actors.indexOf(actor))
    .filter((one) => one.step !== actor.step && shareMemory(one, actor));
}

export function checkMemory({ ledger }: Outcome): string[] {
  return [...ledger.actors.values()].flatMap((actor) =>
    listEarlierCalls(ledger, actor).flatMap(({ receipt, ended, parent }) => {
      const { prompt = '' } = actor;
      if (ended === 'answered' && findRelied(ledger, parent?.receipt).has(receipt))
        return prompt.includes(receipt) ? [] : `${actor.receipt} has forgotten ${receipt}`;
      if (ended !== 'failed') return [];
      return ledger.bookings
        .filter(({ owner, by }) => owner === receipt && prompt.includes(by))
        .map(({ by }) => `${actor.receipt} remembers the undone booking ${by}`);
    }),
  );
}
