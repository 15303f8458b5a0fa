/**
 * Writes to data that a deletion may remove at the same time.
 *
 * A deletion cannot see a write that is still on its way. So the writer checks for a deletion after its writes, and then
 * removes its late records itself. Callers decide only whether to retry, refuse or drop the write.
 */
import type { ArtifactStore } from '../artifact-store';

export const DELETED: unique symbol = Symbol('deleted');

/** The thread or task that owns the records. */
export interface WriteTarget {
  /** Runs after the writes. */
  isDeleted(): Promise<boolean>;
  /** Returns those of the late records that a new target with the same id uses. Default: none. */
  findReused?(late: readonly string[]): Promise<readonly string[]>;
}

/** Returns the result of `write`, or {@link DELETED}. `write` must use the store that it receives. */
export async function writeUnlessDeleted<Result>(
  artifacts: ArtifactStore,
  target: WriteTarget,
  write: (store: ArtifactStore) => Promise<Result>,
): Promise<Result | typeof DELETED> {
  const written = new Map<string, Uint8Array>();
  const writing = write(trackWrites(artifacts, written));
  // A failed writer may have left records too.
  await Promise.allSettled([writing]);
  if (!(await target.isDeleted())) return writing;
  await removeLateRecords(artifacts, target, written);
  return DELETED;
}

function trackWrites(artifacts: ArtifactStore, written: Map<string, Uint8Array>): ArtifactStore {
  const record: ArtifactStore['record'] = (name, content) => {
    written.set(name, content);
    return artifacts.record(name, content);
  };
  return new Proxy(artifacts, {
    get(store, name): unknown {
      const member: unknown = name === 'record' ? record : Reflect.get(store, name);
      return typeof member === 'function' ? member.bind(store) : member;
    },
  });
}

async function removeLateRecords(
  artifacts: ArtifactStore,
  target: WriteTarget,
  written: ReadonlyMap<string, Uint8Array>,
): Promise<void> {
  const late: string[] = [];
  for (const [name, content] of written) {
    const stored = await artifacts.recall(name);
    if (stored !== undefined && Buffer.compare(stored, content) === 0) late.push(name);
  }
  const kept = new Set(await target.findReused?.(late));
  // An index is written before its data, so it is removed after it.
  for (const name of late.toReversed()) if (!kept.has(name)) await artifacts.removeRecord?.(name);
  // A new target may have found a record between the check and the removal.
  const reused = new Set(await target.findReused?.(late));
  for (const [name, content] of written)
    if (reused.has(name) && !kept.has(name)) await artifacts.record(name, content);
}
