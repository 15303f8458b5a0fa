/**
 * The rules on the order of bookings and undos. Any two bookings share one customer, unless they run at the same time:
 * sagas do not isolate steps.
 */
import { findMember } from './cast';
import { applyChanges } from './customer';
import type { Change, Ledger, PlacedBooking, Played } from './ledger';
import { type Outcome, findRelied, listPath } from './outcome';

/** Two bookings for one customer, in their order. */
export type Rivals = readonly [PlacedBooking, PlacedBooking];

export function checkCustomers({ ledger, failure }: Outcome): string[] {
  if (failure !== undefined) return [];
  const relied = findRelied(ledger);
  return listRivals(ledger).flatMap((rivals) => {
    const changes = ledger.changes.filter(({ booking }) => rivals.includes(booking));
    const kept = changes.filter(({ type, booking }) => type === 'booked' && relied.has(booking.by));
    const found = JSON.stringify(applyChanges(changes));
    const expected = JSON.stringify(applyChanges(kept));
    const order = changes.map(({ type, booking }) => `${booking.by} ${type}`).join(', ');
    return found === expected ? [] : `Expected ${expected}, got ${found} after: ${order}`;
  });
}

export function listRivals(ledger: Ledger): Rivals[] {
  const bookings = ledger.changes.filter(({ type }) => type === 'booked').map(({ booking }) => booking);
  return bookings
    .flatMap((first, index) => bookings.slice(index + 1).map((second): Rivals => [first, second]))
    .filter((rivals) => !mayOverlap(ledger, rivals));
}

function mayOverlap(ledger: Ledger, rivals: Rivals): boolean {
  if (areParallel(rivals) || isOneLoser(ledger, rivals) || wasReleased(ledger, rivals)) return true;
  const [first, second] = rivals;
  // Only a call with the same name starts the undo of a reusable call.
  return nameBooker(first) !== nameBooker(second) && mayAwaitReuse(rivals);
}

/** Returns the name of the tool or the agent that has booked. */
function nameBooker({ by, actor }: PlacedBooking): string {
  return by === actor.receipt ? actor.agent : 'book';
}

/** Returns the path to each booking, without the actors that both paths have. */
export function splitPaths([first, second]: Rivals): [Played[], Played[]] {
  const one = listPath(first.actor);
  const other = listPath(second.actor);
  return [one.filter((actor) => !other.includes(actor)), other.filter((actor) => !one.includes(actor))];
}

function areParallel(rivals: Rivals): boolean {
  const [[one], [other]] = splitPaths(rivals);
  if (one && other && (one.step === other.step || shareMemory(one, other))) return false;
  return (one ?? rivals[0]).round === (other ?? rivals[1]).round;
}

/** Returns true for two calls of a delegate with `remembers`, which run one at a time. */
export function shareMemory({ parent, call }: Played, other: Played): boolean {
  if (parent === undefined || parent !== other.parent || call.agent !== other.call.agent) return false;
  return findMember(parent.agent).remembers?.includes(call.agent) === true;
}

/** The loser of a race runs next to all later calls of `run`, unless it is aborted. */
function isOneLoser(ledger: Ledger, rivals: Rivals): boolean {
  const [[one], [other]] = splitPaths(rivals);
  if (one?.step === other?.step) return false;
  return [one, other].some(
    (actor) => actor?.call.races && actor.call.losers !== 'aborted' && !ledger.awaited.has(actor.move),
  );
}

/** Returns true if the person has let writes overtake a failed undo. That undo also delays those that come after it. */
function wasReleased({ changes }: Ledger, [first, second]: Rivals): boolean {
  const findPlace = (type: Change['type'], booking: PlacedBooking): number =>
    changes.findIndex((change) => change.type === type && change.booking === booking);
  const between = changes.slice(findPlace('booked', first), findPlace('booked', second));
  return between.some(
    ({ type, booking }) => type === 'undo failed' && booking.actor.script.undoIsRetried === 'afterwards',
  );
}

/** Returns true if the first booking is behind a delegate's result, which the replacement of its caller may reuse. */
function mayAwaitReuse(rivals: Rivals): boolean {
  const [[replaced, delegate], [replacement]] = splitPaths(rivals);
  if (replaced === undefined || delegate === undefined || replaced.step !== replacement?.step) return false;
  return !findMember(delegate.agent).books && delegate.ended !== 'failed';
}
