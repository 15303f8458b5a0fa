import { type ReplicaId, contextOf } from './causal-context';
import { type Knowledge, type Place, entriesAt, noKnowledge } from './knowledge';
import { dotOf } from './sibling';

/**
 * Returns a delta that removes all entries that any of `replicas` has at `place`. It is an ordinary removal, so
 * replicas of all releases merge it, and concurrent writes stay. `writer` must be a new id.
 */
export function makeClearingDelta(
  replicas: readonly Knowledge[],
  place: Place,
  writer: ReplicaId,
): Knowledge {
  const siblings = replicas.flatMap((knowledge) => [...(entriesAt(knowledge, place)?.values() ?? [])].flat());
  return {
    ...noKnowledge('all'),
    context: contextOf([[writer, 1]]),
    replaced: contextOf(siblings.map(dotOf)),
  };
}
