/**
 * The id of an artifact store. It is a clear record inside the store, so a copy, a backup and a new key keep it.
 * No deletion removes it.
 */
import { randomUUID } from 'node:crypto';
import type { ArtifactStore } from './artifact-store';
import { layersOf } from './encryption/overlay';

export const STORE_ID_RECORD = 'store-id';

/** The method of a client's store that compares its id with the team's record. */
export const CHECK_ID: unique symbol = Symbol.for('cadre.store.check-id');

/** Throws StoreMismatch if a client's store is not the team's. For code that bypasses the methods of the store. */
export async function checkStoreId(store: ArtifactStore): Promise<void> {
  await (store as { [CHECK_ID]?: () => Promise<void> })[CHECK_ID]?.();
}

/** Returns undefined if the store has no id yet. Writes nothing. */
export async function readStoreId(store: ArtifactStore): Promise<string | undefined> {
  const content = await layersOf(store).plain.recall(STORE_ID_RECORD);
  return content && decode(content);
}

/** Returns the id of the store, and gives it one if it has none. Concurrent callers get the same id. */
export async function ensureStoreId(store: ArtifactStore): Promise<string> {
  const known = await readStoreId(store);
  return known ?? decode(await layersOf(store).plain.record(STORE_ID_RECORD, Buffer.from(randomUUID())));
}

/** Returns the folder, bucket or database of a built-in store, without credentials. */
export function locationOf(store: object): string | undefined {
  const { folder, location, database } = store as Record<string, unknown>;
  const found = location ?? folder ?? (database as { readonly location?: unknown } | undefined)?.location;
  return typeof found === 'string' ? found : undefined;
}

function decode(content: Uint8Array): string {
  return Buffer.from(content).toString().trim();
}
