import { CadreError } from '../core/errors/failures';
import { type Stored, isArtifactReference } from '../core/values/stored';
import { strictJson } from '../core/values/strict-json';
import type { ArtifactStore } from './artifact-store';
import { isSmall, readJson, textBytes, writeJson } from '../util/files/large-json';
import { ADOPT, type OwningStore, putOwned } from './copies/owned-store';
import { type FileStore, adoptFiles } from './store-file';
import { copyData } from '../util/copy-data';

/**
 * Maximum size of a value as JSON, in bytes. Version 0.1.0 could not store larger values either: its worker
 * lost the step at 400 MB. A string in JavaScript is limited to 512 MiB.
 */
export const VALUE_MAXIMUM_BYTES = 400 * 1024 * 1024;

/**
 * Prepares `value` for history. Returns the value itself if its JSON has at most `inlineMaximum` bytes.
 * Otherwise stores it as an artifact and returns the reference. `what` describes the value in error messages.
 * Throws OutputTooLarge, and AgentOutputInvalid if JSON cannot represent the value, such as a BigInt, a Map
 * or an object that contains itself.
 */
export async function store<Value>(
  artifacts: OwningStore,
  value: Value,
  inlineMaximum: number,
  what = "The agent's output or decision",
): Promise<Stored<Value>> {
  const json = await toJson(value, what);
  if (typeof json === 'number') throw tooLargeError(what, json);
  // Return the parsed JSON, not `value`, so that callers get the same result in both cases.
  return Buffer.byteLength(json) <= inlineMaximum
    ? { value: JSON.parse(json.toString()) as Value }
    : putOwned(artifacts, typeof json === 'string' ? Buffer.from(json) : json);
}

/** Like {@link store} for a result. The task gets its own copy of each file in it that another task owns. */
export async function storeResult<Value>(
  artifacts: FileStore,
  value: Value,
  inlineMaximum: number,
  what: string,
): Promise<Stored<Value>> {
  const stored = await store(artifacts, value, inlineMaximum, what);
  if (ADOPT in artifacts) await adoptFiles(artifacts, value);
  return stored;
}

function tooLargeError(what: string, bytes: number): CadreError {
  const message = `${what} has ${bytes} bytes of JSON or more; the limit is ${VALUE_MAXIMUM_BYTES}`;
  return new CadreError('OutputTooLarge', message);
}

/** Returns `value` as JSON, large values in UTF-8. If it is too large, returns only a lower limit for its size. */
async function toJson(value: unknown, what: string): Promise<string | Buffer | number> {
  let reason = `it is a ${typeof value}`;
  try {
    const least = textBytes(value);
    if (least > VALUE_MAXIMUM_BYTES) return least;
    if (!isSmall(value)) return await writeJson(value, VALUE_MAXIMUM_BYTES);
    const json = strictJson(value);
    if (json !== undefined) return json;
  } catch (cause) {
    reason = cause instanceof Error ? cause.message : String(cause);
  }
  throw new CadreError('AgentOutputInvalid', `${what} cannot be stored as JSON: ${reason}`);
}

/** Returns a copy of a stored value, from the artifact store if necessary. Throws ArtifactMissing. */
export async function load<Value>(artifacts: ArtifactStore, stored: Stored<Value>): Promise<Value> {
  if (!isArtifactReference(stored)) return copyData(stored.value);
  return (await readJson(await artifacts.get(stored))) as Value;
}

/** Returns several stored values under the same names. Throws ArtifactMissing. */
export async function loadAll(
  artifacts: ArtifactStore,
  stored: Readonly<Record<string, Stored>>,
): Promise<Record<string, unknown>> {
  const loaded = Object.entries(stored).map(
    async ([name, one]) => [name, await load(artifacts, one)] as const,
  );
  return Object.fromEntries(await Promise.all(loaded));
}
