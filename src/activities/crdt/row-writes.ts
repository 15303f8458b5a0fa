/** Finds the values that the rows of a task's maps have saved. The steps after a map replace them. */
import { type CausalContext, addAll } from '../../core/crdt/causal-context';
import { keepsConcurrent } from '../../core/crdt/replica';
import { type KeyReversal, addressOf } from '../../core/crdt/reversal';
import type { Save } from '../../core/crdt/saving/save-state';
import { userOfTarget } from '../../core/crdt/saving/saves';
import type { Stored } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import { readReceipt } from '../../storage/knowledge/receipts';
import { load } from '../../storage/stored-values';
import { mapConcurrently } from '../../util/map-concurrently';
import { READS_AT_ONCE } from './learned-steps';

export class RowWrites {
  private readonly writes = new Map<string, CausalContext>();

  /** `saves`: those of each map, by the id of its step. Throws ArtifactMissing. */
  static async load(
    artifacts: ArtifactStore,
    saves: readonly (readonly [map: string, saves: Stored<readonly Save[]>])[],
  ): Promise<RowWrites> {
    const found = new RowWrites();
    for (const [map, stored] of saves) {
      const targets = new Map(
        (await load(artifacts, stored)).map(({ receipt, target }) => [receipt, target]),
      );
      await mapConcurrently([...targets], READS_AT_ONCE, async ([name, target]) => {
        for (const one of (await readReceipt(artifacts, name))?.reversals ?? [])
          if ('written' in one && keepsConcurrent(one)) found.add(map, userOfTarget(target), one);
      });
    }
    return found;
  }

  /** `user`: undefined for the team and the tenant. */
  list(maps: readonly string[], user: string | undefined, address: string): CausalContext[] {
    return maps.flatMap((map) => this.writes.get(formatKey(map, user, address)) ?? []);
  }

  /** The writes of one save are consecutive, so one interval names them all. */
  private add(map: string, user: string | undefined, reversal: KeyReversal): void {
    const [first, last] = [reversal.written[0], reversal.written.at(-1)];
    if (first === undefined || last === undefined) return;
    const key = formatKey(map, user, addressOf(reversal));
    const writes: CausalContext = this.writes.get(key) ?? new Map();
    addAll(writes, new Map([[first[0], [first[1], last[1]]]]));
    this.writes.set(key, writes);
  }
}

function formatKey(map: string, user: string | undefined, address: string | undefined): string {
  return JSON.stringify([map, user, address]);
}
