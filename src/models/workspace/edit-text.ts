/** Changes a text file, and keeps its encoding and its line ends. Models write line ends as LF. */
import { isAscii } from 'node:buffer';
import { CadreError } from '../../core/errors/failures';
import { type Decoded, decodeBytes, encodeText } from '../../util/files/decode-text';
import { ENTRY_MAXIMUM_BYTES } from '../../storage/folder/entries';
import { Pauses } from '../../util/pauses';
import { wording } from '../../util/wording';

export interface Edit {
  readonly path: string;
  readonly old: string;
  readonly new: string;
  readonly all?: boolean | undefined;
}

const CHUNK_LENGTH = 64 * 1024;
const MATCHES_PER_PAUSE = 4096;
const BYTE_ORDER_MARK = '\ufeff';
const TO_UTF_8 = 'To change to UTF-8, remove the file and write it again';

/** Yields each line without the separator. An array of all lines could take many times the size of the file. */
export function* splitLines(text: string): Generator<string> {
  const separator = findSeparator(text);
  let start = 0;
  for (let end; (end = text.indexOf(separator, start)) >= 0; start = end + 1) yield text.slice(start, end);
  yield text.slice(start);
}

/** Returns `text` in the format of the file that it replaces. Throws InputInvalid. */
export function rewriteText(file: Decoded, text: string, folderEncoding: string | undefined): Buffer {
  const lacksMark = file.text.startsWith(BYTE_ORDER_MARK) && !text.startsWith(BYTE_ORDER_MARK);
  const fitted = fitLineEnds(lacksMark ? BYTE_ORDER_MARK + text : text, file.text, findLineEnd(file.text));
  return requireDeclared(requireEncoded(fitted, file.encoding), file.encoding, folderEncoding);
}

/** Returns `content` after the edit. Checks the size before it builds the result. Throws InputInvalid and InputTooLarge. */
export async function editText(
  { text, encoding }: Decoded,
  content: Uint8Array,
  { path, old, new: replacement, all }: Edit,
  folderEncoding: string | undefined,
): Promise<Buffer> {
  const encode = (part: string): Buffer => requireEncoded(part, encoding);
  if (!encode(text).equals(content))
    throw new CadreError(
      'InputInvalid',
      `An edit would change other bytes of ${path}, which is in ${encoding}. Use write_file to replace the whole file`,
    );
  const [lineEnd, pauses] = [findLineEnd(text), new Pauses()];
  let last = { match: '', fitted: '', growth: 0 };
  const replace = (match: string): typeof last => {
    if (match === last.match) return last;
    const fitted = fitLineEnds(replacement, match, lineEnd);
    return (last = { match, fitted, growth: encode(fitted).length - encode(match).length });
  };

  let [count, size] = [0, content.length];
  for (const [start, end] of findMatches(text, old)) {
    size += replace(text.slice(start, end)).growth;
    if ((count += 1) % MATCHES_PER_PAUSE === 0) await pauses.pause();
  }
  if (count === 0) throw new CadreError('InputInvalid', `${path} does not contain the text in \`old\``);
  if (count > 1 && !all)
    throw new CadreError(
      'InputInvalid',
      `${path} contains the text in \`old\` ${count} times. Add the lines around it, or set \`all\``,
    );
  if (size > ENTRY_MAXIMUM_BYTES)
    throw new CadreError(
      'InputTooLarge',
      `${path} would have ${size} bytes; the limit is ${ENTRY_MAXIMUM_BYTES / 1024 / 1024} MiB. Split the file, or shorten \`new\``,
    );

  const chunks: Buffer[] = [];
  let [chunk, done] = ['', 0];
  for (const [start, end] of findMatches(text, old)) {
    chunk += text.slice(done, start) + replace(text.slice(start, end)).fitted;
    done = end;
    if (chunk.length < CHUNK_LENGTH) continue;
    chunks.push(encode(chunk));
    chunk = '';
    await pauses.pause();
  }
  const edited = Buffer.concat([...chunks, encode(chunk + text.slice(done))]);
  return requireDeclared(edited, encoding, folderEncoding);
}

function requireEncoded(text: string, encoding: string): Buffer {
  const content = encodeText(text, encoding);
  if (!('lacks' in content)) return content;
  throw new CadreError(
    'InputInvalid',
    `The file is in ${encoding}, in which ${JSON.stringify(content.lacks)} cannot be written. Use another character or an escape sequence. ${TO_UTF_8}`,
  );
}

/** Refuses a change of the declaration that states a file's encoding, because the file would become unreadable. */
function requireDeclared(content: Buffer, encoding: string, folderEncoding: string | undefined): Buffer {
  if (encoding.startsWith('UTF-') || isAscii(content)) return content;
  const decoded = decodeBytes(content, { folderEncoding });
  if (decoded.kind === 'text' && decoded.encoding === encoding) return content;
  const message = `The file is in ${encoding}, so it must keep declaring that encoding. ${TO_UTF_8}`;
  throw new CadreError('InputInvalid', wording(message, { declared: encoding }));
}

/** Yields the ranges of `wanted` in `text`. Its line ends match those of any kind. */
function* findMatches(text: string, wanted: string): Generator<readonly [start: number, end: number]> {
  const lines = wanted.replace(/\r?\n/g, findSeparator(text));
  const isExact = !lines.includes('\n') || (wanted.endsWith('\r') && text.includes(wanted));
  const needle = isExact && lines.includes('\n') ? wanted : lines;
  const searched = isExact ? text : text.replace(/\r\n/g, '\n');
  let [passed, position] = [0, 0];
  const locate = (index: number): number => {
    if (searched.length === text.length) return index;
    for (; passed < index; passed += 1) position += text.startsWith('\r\n', position) ? 2 : 1;
    return position;
  };
  for (let at = searched.indexOf(needle); at >= 0; at = searched.indexOf(needle, at + needle.length))
    yield [locate(at), locate(at + needle.length)];
}

/** Replaces each LF of `text`. A line keeps its end from `old`, and a new line gets that of the line in its place. */
function fitLineEnds(text: string, old: string, usual: string): string {
  if (!old.includes('\r\n'))
    return old.includes('\n') || usual === '\n' ? text : text.replace(/\r?\n/g, usual);
  const lines = text.split('\n');
  const rest = lines.pop() as string;
  const hasReturn = new Map<string, boolean | undefined>(lines.map((line) => [line, undefined]));
  const places: { line: string; isCrLf: boolean }[] = [];
  for (const whole of splitLines(old.slice(0, old.lastIndexOf('\n') + 1))) {
    const isCrLf = whole.endsWith('\r');
    const line = isCrLf ? whole.slice(0, -1) : whole;
    if (places.length <= lines.length) places.push({ line, isCrLf });
    if (line !== '' && hasReturn.has(line)) hasReturn.set(line, isCrLf);
  }
  // The last item is not needed, or is the empty text after the last line end.
  places.pop();
  const fitted = lines.map((line, at) => {
    const place = places[at] ?? places.at(-1);
    const isCrLf = place?.line === line ? place.isCrLf : (hasReturn.get(line) ?? place?.isCrLf);
    return isCrLf && !line.endsWith('\r') ? `${line}\r\n` : `${line}\n`;
  });
  return fitted.join('') + rest;
}

function findSeparator(text: string): string {
  return text.includes('\n') || !text.includes('\r') ? '\n' : '\r';
}

/** Returns the end of the first line. */
function findLineEnd(text: string): string {
  return text[text.indexOf('\n') - 1] === '\r' ? '\r\n' : findSeparator(text);
}
