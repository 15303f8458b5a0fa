import { type TaskScope, scopeOf } from '../../core/task/task-scope';
import type { ArtifactStore } from '../artifact-store';
import { Transcript, TurnRecords } from '../thread/thread-store';
import { mapConcurrently } from '../../util/map-concurrently';

const READS_AT_ONCE = 8;

/** Returns the scopes of the turns that earlier releases have started in the thread `key`. Such turns have no claims. */
export async function readUnclaimedScopes(
  store: ArtifactStore,
  key: string,
  claimed: ReadonlySet<string>,
): Promise<TaskScope[]> {
  const others: string[] = [];
  for await (const turn of new Transcript(store, key).listTurns()) if (!claimed.has(turn)) others.push(turn);
  const starts = await mapConcurrently(others, READS_AT_ONCE, (turn) =>
    new TurnRecords(store, turn).start.read(),
  );
  return starts.flatMap((start) => (start?.kind === 'started' ? scopeOf(start.task) : []));
}
