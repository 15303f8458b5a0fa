/**
 * Encrypts the artifacts and records of any artifact store.
 *
 * 1. A record keeps its name. So the first write wins, whichever keys the writers have, and a process without
 *    the key finds the record and fails.
 * 2. A reference is the hash of the clear content, so it does not depend on a key.
 * 3. An encrypted artifact without an owner is a record `encrypted/ab/cdef….N`, because `get` removes a file whose hash differs.
 *    Each key that writes the content adds a copy, so new tasks never need an old key for it.
 */
import { CadreError, isCadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import { artifactPath, referenceOf } from '../artifact-path';
import type { ArtifactStore } from '../artifact-store';
import { type Keyring, haveSameKey, isSealed, keyMissing } from './keyring';
import { type Layers, overlay } from './overlay';
import { findCopy } from '../copies/find-copy';

interface Found {
  readonly content?: Uint8Array;
  readonly problem?: unknown;
}

/**
 * Returns `store` with encryption. Clear data stays readable. Without a keyring, it writes clear data and
 * throws EncryptionKeyMissing for encrypted data.
 */
export function encryptArtifacts(store: ArtifactStore, keyring: Keyring | undefined): ArtifactStore {
  return overlay(store, keyring, methodsOf);
}

function methodsOf(layers: Layers<ArtifactStore>): ArtifactStore {
  const { plain, keyring } = layers;
  const preview = (reference: ArtifactReference, length: number): Promise<Uint8Array> =>
    read(layers, reference, () => plain.preview?.(reference, length) ?? plain.get(reference)).then(
      (content) => content.subarray(0, length),
    );
  return {
    put: (content) => (keyring === undefined ? plain.put(content) : putCopy(plain, keyring, content)),
    get: (reference) => read(layers, reference, () => plain.get(reference)),
    ...('preview' in plain ? { preview } : {}),
    record: async (name, content) => {
      const written = keyring === undefined ? content : await keyring.seal(content, recordContext(name));
      const stored = await plain.record(name, written);
      return stored === written ? content : decrypt(keyring, name, stored);
    },
    recall: async (name) => {
      const stored = await plain.recall(name);
      return stored && decrypt(keyring, name, stored);
    },
  };
}

async function decrypt(keyring: Keyring | undefined, name: string, stored: Uint8Array): Promise<Uint8Array> {
  if (!isSealed(stored)) return stored;
  if (keyring === undefined) throw keyMissing(stored);
  const content = await keyring.open(stored, recordContext(name));
  // A record has two layers if a user's store wraps an encrypted one. Other content may only look encrypted.
  return isSealed(content) ? keyring.open(content, recordContext(name)).catch(() => content) : content;
}

async function putCopy(
  plain: ArtifactStore,
  keyring: Keyring,
  content: Uint8Array,
): Promise<ArtifactReference> {
  const reference = await referenceOf(content);
  for (let copy = 1; ; copy += 1) {
    const name = copyName(reference, copy);
    const sealed = await keyring.seal(content, recordContext(name));
    const stored = await plain.record(name, sealed);
    if (Buffer.compare(stored, sealed) === 0) return reference;
    if (isSealed(stored) && !haveSameKey(stored, sealed)) continue;
    // A damaged copy is skipped, so that writing the content again repairs the artifact.
    const clear = await decrypt(keyring, name, stored).catch(() => undefined);
    if (clear !== undefined && Buffer.compare(clear, content) === 0) return reference;
  }
}

/** Looks first for the form that this process writes. */
async function read(
  layers: Layers<ArtifactStore>,
  reference: ArtifactReference,
  readClear: () => Promise<Uint8Array>,
): Promise<Uint8Array> {
  const { plain, keyring } = layers;
  if (keyring === undefined) {
    return readClear().catch(async (error: unknown) => {
      if (!isCadreError(error) || error.type !== 'ArtifactMissing') throw error;
      const { content, problem } = await readOwned(layers, reference);
      if (content !== undefined) return content;
      const copy = await plain.recall(copyName(reference, 1));
      throw problem ?? (copy ? keyMissing(copy) : error);
    });
  }
  const owned = await readOwned(layers, reference);
  const { content, problem = owned.problem } = owned.content ? owned : await readCopies(layers, reference);
  return content ?? readClear().catch((error: unknown) => Promise.reject(problem ?? error));
}

/** Returns the first readable copy of a task, thread or batch, or the reason why the last one is unreadable. */
async function readOwned(
  { plain, keyring }: Layers<ArtifactStore>,
  reference: ArtifactReference,
): Promise<Found> {
  let problem: unknown;
  const content = await findCopy(plain, reference, async (name) => {
    const stored = await plain.recall(name);
    const clear =
      stored && (await decrypt(keyring, name, stored).catch((error: unknown) => void (problem = error)));
    if (clear === undefined || (await referenceOf(clear)).artifact === reference.artifact) return clear;
    problem = new CadreError('ArtifactMissing', `Artifact ${reference.artifact} in ${name} was changed`);
    return undefined;
  });
  return content === undefined ? { problem } : { content };
}

/** Returns the first readable copy, or the reason why the last one is unreadable. */
async function readCopies(
  { plain, keyring }: Layers<ArtifactStore>,
  reference: ArtifactReference,
): Promise<Found> {
  let problem: unknown;
  for (let copy = 1; ; copy += 1) {
    const name = copyName(reference, copy);
    const stored = await plain.recall(name);
    if (stored === undefined) return { problem };
    try {
      const content = await decrypt(keyring, name, stored);
      if (isSealed(stored) || (await referenceOf(content)).artifact === reference.artifact)
        return { content };
      problem = new CadreError('DecryptionFailed', `The artifact ${reference.artifact} was changed`);
    } catch (error) {
      problem = error;
    }
  }
}

function copyName({ artifact }: ArtifactReference, copy: number): string {
  return `encrypted/${artifactPath(artifact)}.${copy}`;
}

export function recordContext(name: string): string {
  return `record:${name}`;
}
