/** Decides the order of an undo by selection. */
import type { RunToUndo } from '../../core/selection-undo';
import type { Undoable } from './preview-run';

type Placed = Pick<Undoable, 'run' | 'at' | 'keys'> & { readonly owners?: readonly string[] };

/**
 * Repeatedly takes the newest run that has the highest rank in each of its keys. If the keys contradict each other, it
 * takes the newest run. Each run waits for the previous one of each of its keys and owners.
 */
export function orderRuns(runs: readonly Placed[]): RunToUndo[] {
  // Reversed after the sort, so that of two runs with the same time, the first is taken first.
  const open = runs.toSorted((a, b) => b.at - a.at).toReversed();
  const ranks = new Map<string, number[]>();
  for (const [key, rank] of open.flatMap(({ keys }) => [...keys])) {
    if (!ranks.has(key)) ranks.set(key, []);
    ranks.get(key)?.push(rank);
  }
  for (const ofKey of ranks.values()) ofKey.sort((a, b) => a - b);
  const isNext = ({ keys }: Placed): boolean =>
    [...keys].every(([key, rank]) => ranks.get(key)?.at(-1) === rank);
  const lastWith = new Map<string, number>();
  const lastOfOwner = new Map<string, number>();
  const ordered: RunToUndo[] = [];
  for (;;) {
    // Without a match, the index -1 is that of the newest run.
    const [next] = open.splice(open.findLastIndex(isNext), 1);
    if (next === undefined) return ordered;
    const after = new Set([...next.keys.keys()].flatMap((key) => lastWith.get(key) ?? []));
    for (const [key, rank] of next.keys) {
      const ofKey = ranks.get(key) ?? [];
      ofKey.splice(ofKey.lastIndexOf(rank), 1);
      lastWith.set(key, ordered.length);
    }
    const { owners = [] } = next;
    const ofOwners = new Set(owners.flatMap((owner) => lastOfOwner.get(owner) ?? []));
    for (const owner of owners) lastOfOwner.set(owner, ordered.length);
    const ownerOnly = [...ofOwners].filter((newer) => !after.has(newer));
    ordered.push({
      ...next.run,
      after: [...after, ...ownerOnly],
      ...(ownerOnly.length > 0 && { ownerOnly }),
    });
  }
}
