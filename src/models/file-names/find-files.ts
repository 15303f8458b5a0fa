/** Finds the references to files in messages, and the file that a name means. */
import { firstCharacters } from '../../core/text/one-line';
import { isRecord, parseJson } from '../../core/values/json';
import { type StoredFile, filesIn, isStoredFile } from '../../core/values/stored-file';
import { findStoredFile } from '../prompts/file-parts';

const HASH_PREFIX = 'sha256:';
const HASH_DIGITS = 8;
const NAME_LENGTH = 80;
/** A JSON object without nested values. Its bounds keep the search linear. */
const FLAT_OBJECT = /\{\s*(?:"\w+":\s*(?:"(?:[^"\\]|\\.){0,2000}"|[\w.+-]+)\s*(?:,\s*)?){5,20}\}/g;

/** Returns the unique name of a file, such as `dent.png#3fa9c2d1`. */
export function nameFile(file: StoredFile): string {
  // A stranger may have chosen the name, and it appears outside the marks of untrusted text.
  const plain = file.name.normalize().replace(/[^\p{L}\p{M}\p{N}._-]/gu, '_');
  return `${firstCharacters(plain, NAME_LENGTH)}#${shortenHash(file)}`;
}

function shortenHash({ artifact }: StoredFile): string {
  return artifact.slice(HASH_PREFIX.length, HASH_PREFIX.length + HASH_DIGITS);
}

/** Returns the files with different contents that `name` may mean. `needsHash`: true if only unique names count. */
export function matchName(files: readonly StoredFile[], name: string, needsHash = false): StoredFile[] {
  const matches = files.filter((file) => {
    const hash = `#${shortenHash(file)}`;
    const names = [nameFile(file), file.name + hash];
    return names.includes(name) || (!needsHash && names.includes(name + hash));
  });
  return matches.filter((file) => file === matches.find(({ artifact }) => artifact === file.artifact));
}

/** Returns true for a reference with a well-formed hash. */
export function isFileReference(value: unknown): value is StoredFile {
  return isStoredFile(value) && /^sha256:[0-9a-f]{64}$/.test(value.artifact);
}

/** Returns the stored files in `messages`, and those that their texts quote as JSON. */
export function findReferences(messages: readonly { readonly content: unknown }[]): StoredFile[] {
  return messages
    .flatMap(({ content }) => searchContent(content))
    .filter(isFileReference)
    .map(({ type, name, mediaType, artifact, bytes }) => ({ type, name, mediaType, artifact, bytes }));
}

/** Skips tool calls and their errors, which may quote a reference that the model has invented. */
function searchContent(content: unknown): unknown[] {
  if (typeof content === 'string') {
    const objects = content.includes(HASH_PREFIX) ? content.match(FLAT_OBJECT) : null;
    return objects?.map((json) => parseJson(json)) ?? [];
  }
  if (Array.isArray(content)) return content.flatMap(searchContent);
  if (!isRecord(content)) return [];
  const { type, text, value, output } = content;
  if (type === 'file') return [findStoredFile(content) ?? content];
  if (type === 'json') return filesIn(value);
  if (type === 'tool-result') return searchContent(output);
  return type === 'text' || type === 'content' ? searchContent(text ?? value) : [];
}
