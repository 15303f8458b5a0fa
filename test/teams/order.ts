/** Finds the writes that have not kept the order of their model's answer. */
import type { Ledger, Played, WriteRequest } from './ledger';
import { listPath } from './outcome';
import { isWrite } from './team';

/** A write request as a part of one call in a model's answer. That call is the write, or a delegate above it. */
type Placed = Omit<WriteRequest, 'id'> & { readonly id: string };

/** Describes each write in the answers of `actor` that has overtaken an earlier call, or has followed a failed write. */
export function listDisorders(ledger: Ledger, actor: Played): string[] {
  const requests = ledger.writes.flatMap((request) => placeIn(actor, request) ?? []);
  return actor.turns.flatMap(({ moves }, index) => {
    const ids = moves.map(({ id }) => id);
    const precedes = (one: Placed, other: Placed): boolean => ids.lastIndexOf(one.id) < ids.indexOf(other.id);
    const isTool = (request: Placed): boolean =>
      moves.some((move) => move.id === request.id && isWrite(move));
    const ofAnswer = requests.filter(({ turn, id }) => turn === index + 1 && ids.includes(id));
    return ofAnswer.flatMap((request, position) => {
      const overtaken = ofAnswer
        .slice(position + 1)
        .find((later) => precedes(later, request) && (isTool(later) || isTool(request)));
      if (overtaken !== undefined) return `${request.id} ran before ${overtaken.id}`;
      // After a crash, a failed write may run again and succeed.
      const lastTries = new Map(ofAnswer.slice(0, position).map((one) => [one.id, one]));
      const failed = [...lastTries.values()].find(
        (one) => one.hasFailed && isTool(one) && precedes(one, request),
      );
      return failed !== undefined && isTool(request)
        ? `${request.id} ran after the failure of ${failed.id}`
        : [];
    });
  });
}

function placeIn(actor: Played, request: WriteRequest): Placed | undefined {
  const { id } = request;
  if (request.actor === actor) return id === undefined ? undefined : { ...request, id };
  const delegate = listPath(request.actor).find(({ parent }) => parent === actor);
  return delegate && { ...request, id: delegate.move, turn: delegate.round };
}
