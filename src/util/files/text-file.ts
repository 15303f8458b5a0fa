/** Reads plans, sagas and settings. These files must be UTF-8, or UTF-16 with a byte-order mark. */
import { decodeText } from './decode-text';
import { parseWithPosition } from './json-syntax';
import { readLimitedFile } from './read-limited';

/** Size limit of an input, a plan, a saga or a file with settings. */
const TEXT_MAXIMUM_MIB = 16;

/** Returns the text of a file's content. Throws an Error whose message is worded to follow the name of the file. */
export function unicodeText(bytes: Uint8Array): string {
  const decoded = decodeText(bytes);
  if (decoded.kind === 'text') return decoded.text;
  throw new Error(`it ${decoded.problem}: save it as UTF-8`);
}

/** Throws the errors of the file system and of {@link unicodeText}, and RangeError for a file above 16 MiB. */
export function readTextFile(path: string): string {
  return unicodeText(readLimitedFile(path, TEXT_MAXIMUM_MIB));
}

/** Parses a JSON file. Throws the errors of {@link readTextFile} and {@link parseJson}. */
export function readJsonFile(path: string): unknown {
  return parseJson(readTextFile(path), parseWithPosition);
}

/**
 * Parses JSON. Accepts no-break and other special spaces between values, which text from web pages often has.
 * Throws SyntaxError, also for an integer that would lose digits.
 */
export function parseJson(text: string, parse: (text: string) => unknown = JSON.parse): unknown {
  const value: unknown = parseSpaced(text, parse);
  for (const [part] of text.matchAll(TEXT_OR_WHOLE_NUMBER)) {
    if (!part.startsWith('"') && !Number.isSafeInteger(Number(part)))
      throw new SyntaxError(`${part} has too many digits for a number: write "${part}" in quotes`);
  }
  return value;
}

const TEXT_OR_WHOLE_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/**
 * Parses `text`. If `parse` throws, replaces special spaces outside of quotation marks with normal ones and
 * tries again.
 */
export function parseSpaced<Value>(text: string, parse: (text: string) => Value): Value {
  try {
    return parse(text);
  } catch (error) {
    const spaced = text.replace(/"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*'|[\p{Zs}\u200b\ufeff]/gu, (part) =>
      /^["']/.test(part) ? part : ' ',
    );
    if (spaced === text) throw error;
    return parse(spaced);
  }
}
