/** Detects two different writes with the same dot. A merge would take each of them for removed by the other replica. */
import { CadreError } from '../errors/failures';
import { canonicalJson } from '../values/json';
import { covers } from './causal-context';
import { type Knowledge, type Place, eachKey, entriesAt } from './knowledge';
import { type Sibling, dotOf, isSameDot, valueOf } from './sibling';

/**
 * Returns InputInvalid if `from` and `into` have different writes with the same dot. A write that was replaced, removed
 * or left out on one side cannot be compared.
 */
export function findConflict(into: Knowledge, from: Knowledge): CadreError | undefined {
  let present: ReadonlySet<string> | undefined;
  for (const { place, key, siblings } of eachKey(from)) {
    for (const theirs of siblings) {
      if (!covers(into.context, ...dotOf(theirs))) continue;
      const mine = entriesAt(into, place)
        ?.get(key)
        ?.find((one) => isSameDot(one, theirs));
      const differs =
        mine === undefined
          ? (present ??= collectDots(into)).has(formatDot(theirs))
          : canonicalJson(valueOf(mine)) !== canonicalJson(valueOf(theirs));
      if (differs) return conflictError(place, theirs);
    }
  }
  return undefined;
}

function collectDots(knowledge: Knowledge): Set<string> {
  return new Set([...eachKey(knowledge)].flatMap(({ siblings }) => siblings.map(formatDot)));
}

function formatDot([replica, counter]: Sibling): string {
  return `${counter} ${replica}`;
}

function conflictError({ name }: Place, [replica, counter]: Sibling): CadreError {
  return new CadreError(
    'InputInvalid',
    `Two replicas have different values for write ${counter} of "${replica.slice(0, 60)}" (in "${name.slice(0, 60)}"), so nothing was merged. Both have written under this id. Write the values of one of them again in a new replica`,
  );
}
