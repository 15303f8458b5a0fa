import { isRecord } from './json';
import { type ArtifactReference, isArtifactReference } from './stored';

/** A file in the artifact store. `context.artifacts.get(file)` reads its bytes. */
export interface StoredFile extends ArtifactReference {
  readonly type: 'file';
  /** Name without a folder, such as `invoice.pdf`. */
  readonly name: string;
  /** Media type, such as `image/png`. */
  readonly mediaType: string;
}

export const FILE_MAXIMUM_BYTES = 20 * 1024 * 1024;

export function isStoredFile(value: unknown): value is StoredFile {
  return (
    isRecord(value) &&
    value['type'] === 'file' &&
    typeof value['name'] === 'string' &&
    typeof value['mediaType'] === 'string' &&
    isArtifactReference(value)
  );
}

/** Returns the files in a JSON value, in order. */
export function filesIn(value: unknown): StoredFile[] {
  if (isStoredFile(value)) return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(filesIn) : [];
}

/** The media types that `file()` accepts by default. */
export const DEFAULT_FILE_TYPES: readonly string[] = [
  'image/png',
  'image/jpeg',
  'image/gif',
  'image/webp',
  'application/pdf',
];
