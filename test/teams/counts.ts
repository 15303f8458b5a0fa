/** Counts the calls of a model by the ledger, for the rules on `calls` and `check`. */
import { type Range, findMember, findProblem, listRanges } from './cast';
import type { Ledger, Played } from './ledger';
import { findReceipt, listHandoffChain, listWrites } from './outcome';

/** The bounds differ if the ledger cannot tell whether a call counts. */
interface Bounds {
  readonly atLeast: number;
  readonly atMost: number;
}

export interface Count extends Range {
  readonly name: string;
  /** The calls that count towards `max`. */
  readonly begun: Bounds;
  /** The calls that count towards `min`. */
  readonly done: Bounds;
}

/** Says for one call whether it counts. Undefined if the ledger cannot tell. */
type Counted = Readonly<Record<'begun' | 'done', boolean | undefined>>;

/** Returns one count for each name in the actor's rule. */
export function listCounts(ledger: Ledger, actor: Played): Count[] {
  return listRanges(actor.agent, actor.call.agent).map((range) => ({
    ...range,
    ...countCalls(ledger, actor, range.name),
  }));
}

/** Returns true if the calls so far satisfy `min` and `check`. Undefined if the ledger cannot tell. */
export function isComplete(ledger: Ledger, actor: Played, isCutOff: boolean): boolean | undefined {
  const countDone = (name: string): number => countCalls(ledger, actor, name).done.atLeast;
  if (
    findMember(actor.agent).checks &&
    findProblem({ book: countDone('book'), mail: countDone('mail') }, isCutOff)
  )
    return false;
  const counts = listCounts(ledger, actor);
  if (counts.some(({ done, min }) => done.atMost < min)) return false;
  return counts.every(({ done, min }) => done.atLeast >= min) || undefined;
}

/** Returns true if `max` may leave too few calls to reach `min`. */
export function isUnreachable({ min, max, begun, done }: Count): boolean {
  return done.atLeast < min && done.atLeast + max - begun.atMost < min;
}

function countCalls(ledger: Ledger, actor: Played, name: string): Pick<Count, 'begun' | 'done'> {
  const calls = listCalls(ledger, actor, name);
  const count = (field: keyof Counted): Bounds => ({
    atLeast: calls.filter((call) => call[field] === true).length,
    atMost: calls.filter((call) => call[field] !== false).length,
  });
  return { begun: count('begun'), done: count('done') };
}

/** An agent keeps its counts if a conversation returns. The mails of a replaced agent stay, and its bookings do not. */
function listCalls(ledger: Ledger, actor: Played, name: string): Counted[] {
  const own = listHandoffChain(actor).filter(({ agent }) => agent === actor.agent);
  const all = [...actor.replaces, ...own];
  if (name !== 'book' && name !== 'mail') {
    const called = [...ledger.actors.values()].filter(
      ({ parent, call }) => call.agent === name && all.includes(parent as Played),
    );
    const lastOfSteps = new Map(called.map((one) => [one.step, one]));
    return [...lastOfSteps.values()].map((delegate) => judgeDelegate(ledger, actor, delegate));
  }
  const requests =
    name === 'book'
      ? own.flatMap(({ receipt }) => ledger.bookings.filter(({ owner }) => owner === receipt))
      : all.flatMap(({ receipt }) => ledger.mails.filter(({ by }) => by === receipt));
  // An interrupted tool runs again with the same key.
  const writes = new Map(requests.map((one) => [`${one.by} ${one.key}`, one]));
  return [...writes.values()].map(({ losesReply, key }) => ({
    // A failed call holds its place only until it is undone.
    begun: losesReply && ledger.cancelled.has(key) ? undefined : true,
    done: !losesReply,
  }));
}

function judgeDelegate(ledger: Ledger, actor: Played, delegate: Played): Counted {
  const caller = delegate.parent as Played;
  const isGivenTo = ({ receipt }: Played): boolean =>
    ledger.listGiven(receipt).some((given) => findReceipt(ledger, receipt, given) === delegate.receipt);
  const hasResult = isGivenTo(caller) || isGivenTo(actor);
  const done =
    delegate.ended !== 'cut off' && (hasResult || (isAnswered(ledger, delegate) ? false : undefined));
  const { bookings, mails } = listWrites(ledger, delegate);
  const leavesNothing = mails.length === 0 && bookings.every(({ key }) => ledger.cancelled.has(key));
  if (!hasResult && leavesNothing) return { begun: undefined, done };
  if (!actor.replaces.includes(caller) || isGivenTo(actor)) return { begun: true, done };
  // The replacement has not reused this call, so its bookings are undone.
  if (bookings.length === 0 && mails.length > 0) return { begun: true, done };
  const isUndone = bookings.some(({ owner, losesReply }) => owner === delegate.receipt && !losesReply);
  return { begun: undefined, done: isUndone || done === false ? false : undefined };
}

/** Returns true if the caller has read the results of all its calls with the move of `actor`. */
export function isAnswered(ledger: Ledger, { parent, move }: Played): boolean {
  const read = ledger.listGiven(parent?.receipt ?? 'run').filter((given) => given.move === move);
  const made = parent?.turns.flatMap(({ moves }) => moves).filter(({ id }) => id === move) ?? [];
  return read.length >= Math.max(made.length, 1);
}
