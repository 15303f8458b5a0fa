/**
 * Paths of artifacts and records below the root of a store. They are the same in a folder and in a bucket, so
 * a store can be copied from one to the other. No path can leave the root.
 */
import { CadreError, inputInvalid } from '../core/errors/failures';
import type { ArtifactReference } from '../core/values/stored';
import { sha256 } from '../util/digest';

const RECORD_NAME_MAXIMUM_LENGTH = 500;
const RECORD_NAME = /^[a-z0-9][a-z0-9._-]*(\/[a-z0-9][a-z0-9._-]*)*$/;
/** Folders at the top whose names are two hexadecimal digits contain the artifacts. */
const IN_ARTIFACT_FOLDER = /^[0-9a-f]{2}(\/|$)/;
/** Prefix of the path of a record that would be in a folder of artifacts. No name starts with it. */
const ESCAPE = '_';

/** Returns the reference of `content`, which contains the SHA-256 of its bytes. */
export async function referenceOf(content: Uint8Array): Promise<ArtifactReference> {
  const digest = await sha256(content);
  return { artifact: `sha256:${digest.toString('hex')}`, bytes: content.byteLength };
}

/** Returns the path of an artifact, `ab/cdef…`. Throws InputInvalid. */
export function artifactPath(artifact: string): string {
  const digest = /^sha256:([0-9a-f]{64})$/.exec(artifact)?.[1];
  if (digest === undefined) {
    throw new CadreError(
      'InputInvalid',
      `Expected an artifact reference "sha256:<hex>", got ${JSON.stringify(artifact)}`,
    );
  }
  return `${digest.slice(0, 2)}/${digest.slice(2)}`;
}

/**
 * Returns the path of a record, which is never in a folder of artifacts. A name has 1 to 500 characters of
 * `a-z`, `0-9`, `.`, `_` and `-`, in parts that are separated by `/` and start with a letter or digit. Throws
 * InputInvalid.
 */
export function recordPath(name: string): string {
  if (name.length <= RECORD_NAME_MAXIMUM_LENGTH && RECORD_NAME.test(name))
    return IN_ARTIFACT_FOLDER.test(name) ? `${ESCAPE}${name}` : name;
  throw inputInvalid(
    'the name of a record',
    `parts of a-z, 0-9, ".", "_" and "-", divided by "/", that start with a letter or digit and have at most ${RECORD_NAME_MAXIMUM_LENGTH} characters in all`,
    name,
  );
}

/** Returns the name of the record at `path`. */
export function recordName(path: string): string {
  return path.startsWith(ESCAPE) ? path.slice(ESCAPE.length) : path;
}
