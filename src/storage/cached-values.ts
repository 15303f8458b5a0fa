/**
 * Reads the stored values that the attempts of one task need again and again. A process keeps the latest ones in memory.
 * All readers share a cached value, so none may change it.
 */
import type { ArtifactReference, Stored } from '../core/values/stored';
import { scaleToHeap } from '../util/scale-to-heap';
import type { ArtifactStore } from './artifact-store';
import { load } from './stored-values';

const MAXIMUM_BYTES = scaleToHeap(64 * 1024 * 1024);
/** Time in ms between two removals of the values that were not used in between. Deleted data must not stay in memory. */
const SWEEP_INTERVAL = 5 * 60 * 1000;

/** The values by task and hash, the least recently used first. */
const cache = new Map<string, { readonly value: unknown; readonly bytes: number; isUsed: boolean }>();
let cachedBytes = 0;
let sweeping: NodeJS.Timeout | undefined;

export class CachedValues {
  /** `root`: the task that owns the artifacts. */
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly root: string,
  ) {}

  /** Throws ArtifactMissing. */
  async load<Value>(stored: Stored<Value>): Promise<Value> {
    if ('value' in stored) return stored.value;
    const value = cache.get(this.keyOf(stored))?.value ?? (await load(this.artifacts, stored));
    this.keep(stored, value);
    return value as Value;
  }

  has(reference: ArtifactReference): boolean {
    return cache.has(this.keyOf(reference));
  }

  /** Caches a value that the store has. */
  keep(reference: ArtifactReference, value: unknown): void {
    const key = this.keyOf(reference);
    drop(key);
    cache.set(key, { value, bytes: reference.bytes, isUsed: true });
    cachedBytes += reference.bytes;
    sweeping ??= setTimeout(dropUnused, SWEEP_INTERVAL).unref();
    if (cachedBytes <= MAXIMUM_BYTES) return;
    for (const oldest of cache.keys()) {
      drop(oldest);
      if (cachedBytes <= MAXIMUM_BYTES) return;
    }
  }

  private keyOf({ artifact }: ArtifactReference): string {
    return `${this.root} ${artifact}`;
  }
}

function drop(key: string): void {
  cachedBytes -= cache.get(key)?.bytes ?? 0;
  cache.delete(key);
}

function dropUnused(): void {
  for (const [key, entry] of cache) {
    if (entry.isUsed) entry.isUsed = false;
    else drop(key);
  }
  sweeping = cache.size === 0 ? undefined : setTimeout(dropUnused, SWEEP_INTERVAL).unref();
}
