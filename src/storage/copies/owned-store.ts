/** The artifact store of a worker. It keeps the values that Cadre stores as copies of the task that is running. */
import type { ArtifactReference } from '../../core/values/stored';
import type { ArtifactStore } from '../artifact-store';
import { Copies, type CopyOwner } from './copies';
import { canDelete } from '../owner-folder';
import { withMethods } from '../with-methods';

/** Registered symbols, because agents may use another copy of this module than their worker. */
export const PUT_OWNED = Symbol.for('cadre.artifacts.put-owned');
export const ADOPT = Symbol.for('cadre.artifacts.adopt');

/** A store that gives content an owner. Its own `put` is the user's, whose artifacts no deletion removes. */
export interface OwningStore extends Pick<ArtifactStore, 'put'> {
  [PUT_OWNED]?(content: Uint8Array): Promise<ArtifactReference>;
  /** Makes a copy of an artifact that the owner has received from another one. */
  [ADOPT]?(reference: ArtifactReference): Promise<unknown>;
}

export function putOwned(store: OwningStore, content: Uint8Array): Promise<ArtifactReference> {
  return store[PUT_OWNED]?.(content) ?? store.put(content);
}

/** `findOwner` returns undefined outside a task. The result keeps the class and all other members of `store`. */
export function withOwners(
  store: ArtifactStore,
  findOwner: () => Promise<CopyOwner | undefined>,
): ArtifactStore {
  const openCopies = async (): Promise<Copies | undefined> => {
    const owner = canDelete(store) ? await findOwner() : undefined;
    return owner && new Copies(store, 'made', owner);
  };
  const methods: Pick<ArtifactStore, 'get'> & Omit<OwningStore, 'put'> = {
    get: async (reference) => ((await openCopies()) ?? store).get(reference),
    [PUT_OWNED]: async (content) => ((await openCopies()) ?? store).put(content),
    [ADOPT]: async (reference) => (await openCopies())?.adopt(reference),
  };
  return withMethods(store, methods);
}
