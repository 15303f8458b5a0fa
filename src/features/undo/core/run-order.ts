/**
 * Decides which runs of an undo by selection may start.
 *
 * 1. A run starts after the newer runs that share a key with it are undone.
 * 2. It also waits for the newer runs of its owner, but not if they have failed, wait for a person or are held.
 */
import type { RunProgress, RunToUndo } from './selection-undo';

type Order = Pick<RunToUndo, 'after' | 'ownerOnly'>;

/** Returns the positions of the runs whose failure holds this one. */
export function listBlockers({ after, ownerOnly = [] }: Order): number[] {
  return after.filter((newer) => !ownerOnly.includes(newer));
}

/** Returns the pending runs that may start, with their positions. */
export function findReady<Run extends Order>(
  runs: readonly Run[],
  progress: readonly RunProgress[],
): [index: number, run: Run][] {
  const isStuck: boolean[] = [];
  // True if the run, or one before it, runs or can still start. A stuck run passes that on to the next one.
  const isBusy: boolean[] = [];
  return [...runs.entries()].filter(([index, run]) => {
    const status = progress[index]?.status ?? 'pending';
    const isHeld = status === 'pending' && listBlockers(run).some((newer) => isStuck[newer]);
    const mustWait = run.after.some((newer) => isBusy[newer]);
    isStuck.push(isHeld || status === 'failed' || status === 'waiting');
    isBusy.push(mustWait || status === 'running' || (status === 'pending' && !isHeld));
    return status === 'pending' && !isHeld && !mustWait;
  });
}
