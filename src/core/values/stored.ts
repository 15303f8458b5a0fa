import { isRecord } from './json';

/** A value in history: the value itself, or a reference to the artifact store if it is large. */
export type Stored<Value = unknown> = { readonly value: Value } | ArtifactReference;

/** A reference to a value's JSON in the artifact store. */
export interface ArtifactReference {
  /** `sha256:` and the hex digest of the bytes. */
  readonly artifact: string;
  /** Length of the value's JSON, in bytes. */
  readonly bytes: number;
}

/** Maximum size of a value in history, in bytes of JSON. Larger values go to the artifact store. */
export const INLINE_MAXIMUM_BYTES = 32 * 1024;

export function isArtifactReference(value: unknown): value is ArtifactReference {
  return isRecord(value) && typeof value['artifact'] === 'string' && typeof value['bytes'] === 'number';
}
