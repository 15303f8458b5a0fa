import { type Stored, isArtifactReference } from '../../../core/values/stored';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import type { StoredValue } from '../api';
import { firstCharacters } from '../../../core/text/one-line';

/** Values above this size are not sent to the page, in bytes of JSON. */
const VALUE_MAXIMUM_BYTES = 2 * 1024 * 1024;
/** Length of the beginning that the page gets instead. */
const BEGINNING_LENGTH = 20_000;
/** UTF-8 needs up to three bytes per UTF-16 code unit. One more byte completes a last surrogate pair. */
const BEGINNING_BYTES = 3 * BEGINNING_LENGTH + 1;

/** Reads a value, or its beginning if it is too large for the page. */
export async function storedValue(artifacts: ArtifactStore, value: Stored): Promise<StoredValue> {
  if (!isArtifactReference(value)) return { value: value.value };
  const { bytes } = value;
  if (bytes <= VALUE_MAXIMUM_BYTES) return { value: await load(artifacts, value) };
  const content = await (artifacts.preview?.(value, BEGINNING_BYTES) ?? artifacts.get(value));
  const text = Buffer.from(content.subarray(0, BEGINNING_BYTES)).toString('utf8');
  return { value: firstCharacters(text, BEGINNING_LENGTH), bytes };
}
