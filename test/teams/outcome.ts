/** The records of an ended task, and the facts that the rules derive from them. None comes from Cadre's own state. */
import type { TaskHandle } from '../../src/assembly/task-handle';
import type { TaskWarning } from '../../src/core/task/task-warning';
import { findMember } from './cast';
import { type Given, type Ledger, type Mail, type Played, RECEIPT } from './ledger';
import type { Team } from './team';
import type { TimedRequest } from './traffic';

export interface Outcome {
  readonly team: Team;
  readonly task: TaskHandle<unknown>;
  /** The type and the message of the task's failure, or `Hung`. Absent if it has completed. */
  readonly failure: string | undefined;
  /** The warnings of a completed task. The rules judge them, and derive nothing from them. */
  readonly warnings: readonly TaskWarning[];
  readonly ledger: Ledger;
  readonly requests: readonly TimedRequest[];
  /** The calls that the account of the task's budget still reserves. */
  readonly reserved: number;
  /** The task's part of the team's knowledge, as a later task sees it. */
  readonly saved: { readonly set: readonly string[]; readonly register: readonly string[] };
  /** The end of the task's fork. Its ledger starts as a copy of the task's. */
  readonly fork: Pick<Outcome, 'failure' | 'ledger'> | undefined;
}

/** Returns the receipt of the work that `receiver` has got as a success. Undefined if it has got a failure. */
export function findReceipt(
  ledger: Ledger,
  receiver: string,
  { move, value, text }: Given,
): string | undefined {
  const receipt = RECEIPT.exec(text ?? JSON.stringify(value ?? null))?.[0];
  if (receipt !== undefined || !text?.includes('gave no answer')) return receipt;
  // A silent delegate has no output. Its step belongs to the receiver, or to an agent that the receiver has replaced.
  const step = ledger.actors.get(receiver)?.step;
  return [...ledger.actors.values()].findLast((actor) => actor.caller === step && actor.move === move)
    ?.receipt;
}

/**
 * Returns the receipts of the work on which the task relies: the results that `run` was given, the results that their
 * agents were given, and so on. All other work is discarded. `top` replaces `run`.
 */
export function findRelied(ledger: Ledger, top = 'run'): Set<string> {
  const relied = new Set([top]);
  // The loop also visits the receipts that it adds.
  for (const receiver of relied) {
    for (const given of ledger.listGiven(receiver)) {
      const receipt = findReceipt(ledger, receiver, given);
      if (receipt !== undefined) relied.add(receipt);
    }
    const actor = ledger.actors.get(receiver);
    // After a handoff, the first agent returns the output of the second.
    if (actor?.parent !== undefined && actor.call.kind === 'handoff') relied.add(actor.parent.receipt);
  }
  return relied;
}

/** Returns the actors from the one that `run` has called down to `actor`. */
export function listPath(actor: Played | undefined): Played[] {
  return actor === undefined ? [] : [...listPath(actor.parent), actor];
}

/** Returns the actors of a step and of all steps below it, also the replaced ones. */
export function listSubtree(ledger: Ledger, { step }: Played): Played[] {
  return [...ledger.actors.values()].filter((actor) => listPath(actor).some((one) => one.step === step));
}

/** Returns the write requests of a step and of all steps below it. */
export function listWrites(ledger: Ledger, actor: Played): Pick<Ledger, 'bookings' | 'mails'> {
  const receipts = new Set(listSubtree(ledger, actor).map(({ receipt }) => receipt));
  return {
    bookings: ledger.bookings.filter(({ owner }) => receipts.has(owner)),
    mails: ledger.mails.filter(({ by }) => receipts.has(by)),
  };
}

/** Returns the actors that have handed the conversation on to `actor`, and then `actor`. */
export function listHandoffChain(actor: Played): Played[] {
  return actor.parent && actor.call.kind === 'handoff' ? [...listHandoffChain(actor.parent), actor] : [actor];
}

/**
 * Returns true if a replacement repeats with `mail` the `earlier` write of a replaced agent: both use the same tool or
 * effect name themselves, or both reach it through the same delegate without a compensation.
 */
export function isRepeat(ledger: Ledger, earlier: Mail, mail: Mail): boolean {
  const [before = [], now = []] = [earlier, mail].map(({ by }) => listPath(ledger.actors.get(by)));
  const fork = now.findIndex((actor, level) => actor !== before[level]);
  if (!now[fork]?.replaces.includes(before[fork] as Played)) return false;
  const [first = [], second = []] = [before, now].map((path) =>
    path.slice(fork + 1).map(({ call }) => call.agent),
  );
  if (first.length === 0 && second.length === 0) return earlier.channel === mail.channel;
  return first.some((agent) => second.includes(agent) && !findMember(agent).books);
}

/** Returns true if a model has got the result of an equal call. */
export function isReused({ text = '' }: Given): boolean {
  return text.includes('The call did not run again');
}

/** Returns the mail whose number a model has got as the result of its tool. */
export function findConfirmedMail(ledger: Ledger, { text = '' }: Given): Mail | undefined {
  return ledger.mails[Number(/^mail #(\d+)/.exec(text)?.[1])];
}
