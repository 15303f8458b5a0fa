/**
 * Checks the encryption keys against the artifact store. Each check leaves a small record per key, so that a check
 * on another machine finds a missing or different key.
 */
import { failureInfo } from '../../../core/errors/failure-info';
import { fixFor } from '../../../core/errors/failures';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { type Keyring, haveSameKey, keyIdOf, keyMissing } from '../../../storage/encryption/keyring';
import { layersOf } from '../../../storage/encryption/overlay';
import { type Finding, ok } from './finding';

const CONTEXT = 'doctor';

/** Returns undefined if there are no keys and no check has used any. Throws KeyServiceUnavailable. */
export async function checkEncryption(
  artifacts: ArtifactStore,
  keyring: Keyring | undefined,
): Promise<Finding | undefined> {
  const { plain } = layersOf(artifacts);
  if (keyring === undefined) {
    // Another check reports a store that cannot be read.
    const sample = await plain.recall(nameOf(1)).catch(() => undefined);
    return sample && warning(keyMissing(sample));
  }
  const own = await keyring.seal(new Uint8Array(), CONTEXT);
  let isRecorded = false;
  let problem: unknown;
  for (let number = 1; ; number += 1) {
    const name = nameOf(number);
    const sample: Uint8Array | undefined = await (isRecorded ? plain.recall(name) : plain.record(name, own));
    if (sample === undefined) break;
    isRecorded ||= haveSameKey(sample, own);
    await keyring.open(sample, CONTEXT).catch((error: unknown) => (problem ??= error));
  }
  return problem === undefined
    ? ok('encryption', `the key "${keyIdOf(own)}" encrypts new data`)
    : warning(problem);
}

/** Not a failure, because the data of that key may have been deleted. */
function warning(error: unknown): Finding {
  const { type, message } = failureInfo(error);
  const fix = `${fixFor(type)} If no data needs that key, remove the folder doctor-keys from the artifact store.`;
  return { check: 'encryption', kind: 'warning', message, fix };
}

function nameOf(number: number): string {
  return `doctor-keys/${number}`;
}
