/**
 * Judges the world of a completed task by the ledger and the scripts. The id of a move names its work, so a call with
 * another id makes up for a failed one only if it `replaces` it. These cases are not wrong:
 *
 * - A failure that `run` or other code has caught, and the loser of a race. The program knows of them.
 * - A repeat that code makes or that `min` asks for, and a call that `max` has blocked.
 * - A call that a model never tries, unless the model was cut off or is a required delegate. No record shows it.
 */
import { isBlocked } from './call-rules';
import { findMember, listRanges } from './cast';
import { listCounts } from './counts';
import type { Ledger, Mail, Played } from './ledger';
import {
  findConfirmedMail,
  findReceipt,
  findRelied,
  listHandoffChain,
  listPath,
  listWrites,
} from './outcome';
import { type Move, nameCallee } from './team';

export interface Wrong {
  readonly kind: 'missing' | 'doubled' | 'left over';
  /** The work, such as `mail m3`. */
  readonly work: string;
  /** The actor on which the task relies, and which should have a warning. */
  readonly actor: Played;
  /** Absent for left-over work. */
  readonly move?: Move;
}

/** `top`: the receipt of an actor whose work is judged in place of the task's. */
export function listWrongs(ledger: Ledger, top?: string): Wrong[] {
  const relied = listReliedActors(ledger, top);
  const models = relied.filter(isModel);
  return [
    ...relied.flatMap((actor) => listMissing(ledger, actor)),
    ...models.flatMap((actor) => listSkipped(ledger, actor)),
    ...models.flatMap((actor) => listDoubled(ledger, actor)),
    ...ledger.listSentMails().flatMap((mail) => findLeftover(ledger, relied, mail) ?? []),
  ];
}

/** Returns true if the world has the work of a move that the conversation of `actor` has tried, or an alternative. */
export function isGoalReached(ledger: Ledger, actor: Played, id: string): boolean {
  return listConversation(ledger, actor).some((one) =>
    listTried(one)
      .filter((move) => move.id === id || ('replaces' in move && move.replaces === id))
      .some((move) => isWhollyDone(ledger, one, move)),
  );
}

function isWhollyDone(ledger: Ledger, actor: Played, move: Move): boolean {
  if (move.kind !== 'call') return isDone(ledger, actor, move);
  const isWhole = (receipt: string): boolean =>
    listWrongs(ledger, receipt).every(({ kind }) => kind !== 'missing');
  return listResults(ledger, actor, move).some(isWhole);
}

function listReliedActors(ledger: Ledger, top?: string): Played[] {
  return [...findRelied(ledger, top)].flatMap((receipt) => ledger.actors.get(receipt) ?? []);
}

export function isModel({ agent }: Played): boolean {
  return findMember(agent).kind === 'model';
}

/** Returns the actors that share a conversation with `actor` through handoffs, including itself. */
export function listConversation(ledger: Ledger, actor: Played): Played[] {
  const chain = listHandoffChain(actor);
  const relied = listReliedActors(ledger).filter((one) => listHandoffChain(one)[0] === chain[0]);
  return [...new Set([...chain, ...relied])];
}

/** Returns the writes, delegations and handoffs that a model has asked for. */
export function listTried({ turns }: Played): Move[] {
  return turns.flatMap(({ moves }) => moves).filter(isWork);
}

/** Returns the `min` of the actor's rule for `name`. */
export function countRequired({ agent, call }: Played, name: string): number {
  return listRanges(agent, call.agent).find((range) => range.name === name)?.min ?? 0;
}

/** Returns the required delegates of `actor` that have completed without a lasting write. */
export function listIdleDelegates(ledger: Ledger, actor: Played): Played[] {
  const receipts = ledger.listGiven(actor.receipt).map((given) => findReceipt(ledger, actor.receipt, given));
  const delegates = receipts.flatMap((receipt) => ledger.actors.get(receipt ?? '') ?? []);
  const required = delegates.filter(({ call }) => countRequired(actor, call.agent) > 0);
  return required.filter((delegate) => !hasEffect(ledger, delegate.receipt));
}

function isWork({ kind }: Move): boolean {
  return kind !== 'note' && kind !== 'look' && kind !== 'answer';
}

function toWrong(kind: Wrong['kind'], move: Move, actor: Played): Wrong {
  return { kind, work: `${nameCallee(move)} ${move.id}`, actor, move };
}

function listMissing(ledger: Ledger, actor: Played): Wrong[] {
  const lacking = listExpected(actor).filter(
    (move) => !isDone(ledger, actor, move) && !isGoalReached(ledger, actor, move.id),
  );
  const blocked = ledger.listGiven(actor.receipt).filter(isBlocked);
  const missing = lacking.filter(({ id }) => !blocked.some(({ move }) => move === id));
  return missing.map((move) => toWrong('missing', move, actor));
}

function listExpected(actor: Played): Move[] {
  const scripted = actor.script.rounds.flat().filter(isWork);
  // Code has caught each failure of its delegates.
  if (!isModel(actor)) return scripted.filter(({ kind }) => kind === 'mail');
  return actor.ended === 'cut off' ? scripted : listTried(actor);
}

function isDone(ledger: Ledger, actor: Played, move: Move): boolean {
  if (move.kind === 'handoff') return [...ledger.actors.values()].some((one) => isHandedTo(one, actor));
  if (move.kind === 'misspell') return isCorrected(ledger, actor, move);
  if (listResults(ledger, actor, move).length > 0) return true;
  // A replaced agent may have sent the mail.
  return ledger.mails.some((mail) => mail.id === move.id && hasSamePlace(ledger, mail, actor));
}

function isCorrected(ledger: Ledger, actor: Played, { id }: Move): boolean {
  return isDone(ledger, actor, { kind: 'mail', id });
}

function isHandedTo({ parent, call }: Played, actor: Played): boolean {
  return parent === actor && call.kind === 'handoff';
}

/** Returns true if the same moves have led from `run` to the sender of `mail` and to `actor`. */
function hasSamePlace(ledger: Ledger, mail: Mail, actor: Played): boolean {
  return formatPlace(ledger.actors.get(mail.by)) === formatPlace(actor);
}

function formatPlace(actor: Played | undefined): string {
  const moves = listPath(actor).map(({ move }) => move);
  return moves.join('/');
}

/** Returns the keys of the mails, or the receipts of the bookings or delegates, that have done the work of `move`. */
function listResults(ledger: Ledger, actor: Played, move: Move): string[] {
  const results = listConversation(ledger, actor).flatMap(({ receipt }) => {
    const given = ledger.listGiven(receipt).filter((one) => one.move === move.id);
    if (move.kind === 'mail') {
      const sent = ledger.mails.filter(({ by, id }) => by === receipt && id === move.id);
      const confirmed = given.flatMap((one) => findConfirmedMail(ledger, one) ?? []);
      return [...sent, ...confirmed].map(({ key }) => key);
    }
    return given.flatMap((one) => findReceipt(ledger, receipt, one) ?? []);
  });
  return [...new Set(results)];
}

/** Finds the required delegates that have answered before the writes of their scripts. */
function listSkipped(ledger: Ledger, actor: Played): Wrong[] {
  const idle = listIdleDelegates(ledger, actor);
  const early = idle.filter(({ turns }) => turns.some(({ moves }) => moves[0]?.kind === 'answer'));
  const skipping = early.filter(({ script }) => script.rounds.flat().some(isWork));
  return skipping.map(({ call }) => toWrong('missing', call, actor));
}

/** Returns how often the conversation of `actor` has done the work of `move`. */
export function countEffects(ledger: Ledger, actor: Played, move: Move): number {
  return listResults(ledger, actor, move).filter((result) => hasEffect(ledger, result)).length;
}

function listDoubled(ledger: Ledger, actor: Played): Wrong[] {
  const doubled = [...new Set(listTried(actor))].filter(
    (move) => countEffects(ledger, actor, move) > Math.max(1, countRequired(actor, nameCallee(move))),
  );
  return doubled.map((move) => toWrong('doubled', move, actor));
}

/** `result`: an entry of {@link listResults}. Only a delegate can complete without an effect. */
function hasEffect(ledger: Ledger, result: string): boolean {
  const delegate = ledger.actors.get(result);
  if (delegate === undefined) return true;
  const { bookings, mails } = listWrites(ledger, delegate);
  return mails.length > 0 || bookings.some(({ key }) => !ledger.cancelled.has(key));
}

/** Only mails can be left over. Another rule checks that each discarded booking is undone. */
function findLeftover(ledger: Ledger, relied: readonly Played[], mail: Mail): Wrong | undefined {
  const sender = ledger.actors.get(mail.by) as Played;
  const work = `mail ${mail.id} of ${mail.by}`;
  const isConfirmed = ledger.mails.some(({ key, losesReply }) => key === mail.key && !losesReply);
  if (relied.includes(sender)) return isConfirmed ? undefined : { kind: 'left over', work, actor: sender };

  const path = listPath(sender);
  const discarded = path.slice(path.findLastIndex((one) => relied.includes(one)) + 1);
  const [top = sender, delegate] = discarded;
  const replacement = relied.find(({ step }) => step === top.step);
  const actor = replacement ?? top.parent;
  if (actor === undefined) return undefined;
  const isCaught = replacement === undefined && !isModel(actor);
  if (isCaught || isAdopted(ledger, relied, mail)) return undefined;
  const name = delegate?.call.agent ?? 'mail';
  if (replacement !== undefined && !mail.losesReply && isNeeded(ledger, replacement, name)) return undefined;
  return { kind: 'left over', work, actor };
}

/** Returns true if a later actor had to send the same mail, and the world has it only once. */
function isAdopted(ledger: Ledger, relied: readonly Played[], mail: Mail): boolean {
  return relied.some((actor) => {
    if (!hasSamePlace(ledger, mail, actor)) return false;
    const isExpected = listExpected(actor).some(({ id }) => id === mail.id);
    const equal = ledger
      .listSentMails()
      .filter((one) => one.id === mail.id && hasSamePlace(ledger, one, actor));
    // A caller may repeat its call. It then needs the warning, and each replacement has only its step's mail.
    const ofStep = equal.filter((one) => ledger.actors.get(one.by)?.step === actor.step);
    const isOnlyOfStep = ofStep.length === 1 && ofStep[0] === mail;
    return isExpected && (equal.length === 1 || isOnlyOfStep);
  });
}

/** Returns true if the replacement reaches its `min` only with the calls of the replaced agents. */
function isNeeded(ledger: Ledger, replacement: Played, name: string): boolean {
  const count = listCounts(ledger, replacement).find((one) => one.name === name);
  return count !== undefined && count.min > 0 && count.done.atLeast <= count.min;
}
