/**
 * The generations of tenants' knowledge that this process has read. Their versions never change, and each holds only
 * its changes to the one before.
 *
 * 1. A generation is found as long as any reader refers to it, so concurrent steps never load it twice.
 * 2. The most recently used generations also stay without readers.
 */
import { scaleToHeap } from '../../util/scale-to-heap';
import type { Head } from './delta-store';

const MAXIMUM_BYTES = scaleToHeap(64 * 1024 * 1024);
/** Size of a version without its knowledge. */
const VERSION_BYTES = 4 * 1024;

export interface CachedVersion {
  readonly head: Readonly<Head>;
  /** Size of its snapshot or delta. */
  readonly bytes: number;
}

/** The versions of a generation, by their number of deltas. */
export type CachedGeneration = CachedVersion[];

const generations = new Map<string, WeakRef<CachedGeneration>>();
const collected = new FinalizationRegistry<string>((folder) => {
  if (generations.get(folder)?.deref() === undefined) generations.delete(folder);
});
/** The least recently used is first. */
const recent = new Map<string, { readonly versions: CachedGeneration; readonly bytes: number }>();
let recentBytes = 0;

export function findGeneration(folder: string): CachedGeneration | undefined {
  return generations.get(folder)?.deref();
}

/** Call it after each use, and after new versions. */
export function keepGeneration(folder: string, versions: CachedGeneration): void {
  if (findGeneration(folder) !== versions) {
    generations.set(folder, new WeakRef(versions));
    collected.register(versions, folder);
  }
  release(folder);
  const bytes = versions.reduce((sum, version) => sum + version.bytes + VERSION_BYTES, 0);
  recent.set(folder, { versions, bytes });
  recentBytes += bytes;
  for (const oldest of recent.keys()) {
    if (recentBytes <= MAXIMUM_BYTES || oldest === folder) break;
    release(oldest);
  }
}

export function forgetGeneration(folder: string): void {
  generations.delete(folder);
  release(folder);
}

function release(folder: string): void {
  recentBytes -= recent.get(folder)?.bytes ?? 0;
  recent.delete(folder);
}
