/** The situations that give the rules something to judge. Each is read from the records, and not from the scripts alone. */
import { findMember } from './cast';
import type { Ledger, Played } from './ledger';
import { type Outcome, findConfirmedMail, findReceipt, findRelied, isRepeat, listPath } from './outcome';

type Situation = (outcome: Outcome) => boolean;

function anyActor(holds: (actor: Played, ledger: Ledger) => boolean): Situation {
  return ({ ledger }) => [...ledger.actors.values()].some((actor) => holds(actor, ledger));
}

function anyReplaced(holds: (replaced: Played, ledger: Ledger) => boolean): Situation {
  return anyActor(({ replaces }, ledger) => replaces.some((one) => holds(one, ledger)));
}

function ifCompleted(situation: Situation): Situation {
  return (outcome) => outcome.failure === undefined && situation(outcome);
}

function hasDelegated(actor: Played, ledger: Ledger): boolean {
  return [...ledger.actors.values()].some(({ parent }) => parent === actor);
}

function isCalledByModel({ parent, call }: Played): boolean {
  return parent !== undefined && findMember(parent.agent).kind === 'model' && call.kind === 'call';
}

export const SITUATIONS: Readonly<Record<string, Situation>> = {
  'completed task with kept and cancelled bookings': ifCompleted(
    ({ ledger }) => ledger.cancelled.size > 0 && ledger.listOpenBookings().length > 0,
  ),
  'failed task with bookings': ({ failure, ledger }) => failure !== undefined && ledger.bookings.length > 0,
  'replacement after a booking': ifCompleted(
    anyReplaced(({ receipt }, { bookings }) => bookings.some(({ by }) => by === receipt)),
  ),
  'replacement after a mail': anyReplaced(({ receipt }, { mails }) => mails.some(({ by }) => by === receipt)),
  'replaced supervisor': ifCompleted(anyReplaced(hasDelegated)),
  'fallback of a supervisor': anyReplaced((one, ledger) => one.agent === 'lead' && hasDelegated(one, ledger)),
  'second replacement': anyActor(({ replaces }) => replaces.length > 1),
  'reused mail': anyActor(({ receipt }, ledger) =>
    ledger.listGiven(receipt).some((given) => {
      const mail = findConfirmedMail(ledger, given);
      return mail !== undefined && mail.by !== receipt;
    }),
  ),
  'reused delegate': anyActor((actor, ledger) =>
    ledger.listGiven(actor.receipt).some((given) => {
      const caller = ledger.actors.get(findReceipt(ledger, actor.receipt, given) ?? '')?.parent;
      return caller !== undefined && actor.replaces.includes(caller);
    }),
  ),
  'booking of a reused delegate': ifCompleted(({ ledger }) => {
    const relied = findRelied(ledger);
    const actors = [...ledger.actors.values()].filter(({ receipt }) => relied.has(receipt));
    const reused = actors.filter(({ parent }) => parent !== undefined && !relied.has(parent.receipt));
    return reused.some(({ receipt }) =>
      ledger.bookings.some(({ by }) => findRelied(ledger, receipt).has(by)),
    );
  }),
  'approved repeat': ({ ledger }) =>
    ledger.mails.some((mail) => ledger.mails.some((earlier) => isRepeat(ledger, earlier, mail))),
  'refused repeat': ({ ledger }) => ledger.answers.some(({ answer }) => answer === 'no'),
  'replacement whose output does not fit': anyActor(
    ({ replaces, script }) => replaces.length > 0 && script.ending === 'misfits',
  ),
  'cut-off delegate': anyActor((actor) => actor.ended === 'cut off' && isCalledByModel(actor)),
  'silent delegate': anyActor((actor) => actor.ended === 'silent' && isCalledByModel(actor)),
  'success claimed after a failed write': anyActor(
    (actor, ledger) =>
      actor.ended === 'answered' &&
      isCalledByModel(actor) &&
      ledger.listGiven(actor.receipt).some(({ text }) => text?.includes('reply was lost')),
  ),
  'misspelt tool': anyActor(({ receipt }, ledger) =>
    ledger.listGiven(receipt).some(({ called }) => called === 'mial'),
  ),
  'delegates two levels deep': anyActor((actor) => listPath(actor).length > 2),
  handoff: anyActor(({ call }) => call.kind === 'handoff'),
  'handoff back': anyActor(({ call, agent }) => call.kind === 'handoff' && agent === 'desk'),
  vote: ({ ledger }) => ledger.listGiven('run').some(({ called }) => called === 'vote'),
  'saved and discarded notes': ifCompleted(({ ledger }) => {
    const relied = findRelied(ledger);
    return new Set(ledger.notes.map(({ by }) => relied.has(by))).size === 2;
  }),
  'concurrent values': ({ saved }) => saved.register.length > 1,
  'budget reached': ({ failure }) => failure?.startsWith('BudgetReached') === true,
};
