/** Converts the result of an MCP tool to the text that a model gets. It has each thing once, and no binary data. */
import type { CallToolResult, ContentBlock } from '@modelcontextprotocol/client';
import { assertNever, canonicalJson, isRecord, parseJson, valueAt } from '../../core/values/json';
import { LEFT_OUT, SEE_BELOW } from '../pictures/picture-texts';

/** Length from which a field that repeats the text is replaced. Shorter values may be equal by chance. */
const REPEAT_MINIMUM = 100;
/** Length from which base64 counts as a file. Shorter values may be tokens or cursors that the model must pass on. */
const BASE64_MINIMUM = 4096;
/**
 * One run, or lines of 76 characters as mail and the command `base64` write them. JSON escapes their line ends. More
 * lines per match would overflow the stack.
 */
const BASE64 =
  /(?:(?:[A-Za-z0-9+/]{76}(?:\r?\n|(?:\\r)?\\n)){50,10000}|[A-Za-z0-9+/]{64})[A-Za-z0-9+/]*={0,2}/g;
/** Fields that MCP defines for text and binary blocks. */
const BLOCK_FIELDS = ['type', 'text', 'data', 'mimeType', 'resource', 'annotations', '_meta'];

/** `pictures`: the blocks that the model gets after the text. */
export function formatResult(
  { content, structuredContent }: CallToolResult,
  pictures: readonly ContentBlock[] = [],
): string {
  const texts = content.map(formatBlock);
  // Most servers repeat the structured content as a text block.
  const hasData = structuredContent !== undefined && !texts.some((text) => isJsonOf(text, structuredContent));
  const text = texts.join('\n');
  const data = hasData ? appendData(text, structuredContent).slice(text.length) : '';
  const shown = content.map((block) =>
    pictures.includes(block) ? formatBlock(block).replace(LEFT_OUT, SEE_BELOW) : formatBlock(block),
  );
  return removeBase64(shown.join('\n') + data);
}

/** Appends the part of `data` that `text` does not repeat, as one line of JSON. */
export function appendData(text: string, data: unknown): string {
  const compact = removeSpaces(text);
  if (compact !== '' && repeats(text, compact, data)) return text;
  const shorten = (value: unknown): unknown => {
    const shown = removeSpaces(formatValue(value));
    return shown.length >= REPEAT_MINIMUM && compact.includes(shown) ? '[see above]' : value;
  };
  const rest = isRecord(data)
    ? Object.fromEntries(Object.entries(data).map(([field, value]) => [field, shorten(value)]))
    : data;
  const json = JSON.stringify(rest, (_field, value: unknown) => removeBinary(value));
  return text === '' ? json : `${text}\n${json}`;
}

/** Replaces long runs of base64 with a note. Digits, hexadecimal numbers and DNA lack some kinds of characters, and stay. */
export function removeBase64(text: string): string {
  return text.replace(BASE64, (run) => {
    const isFile = run.length >= BASE64_MINIMUM && [/[G-Z]/, /[g-z]/, /\d/].every((kind) => kind.test(run));
    return isFile ? `[base64 of ${run.length} characters, left out]` : run;
  });
}

/** Returns true if `text` has all of `data`. Servers wrap a result in one field, such as `content` or `result`. */
function repeats(text: string, compact: string, data: unknown): boolean {
  if (removeSpaces(formatValue(data)) === compact || isJsonOf(text, data)) return true;
  // A list becomes one block per item.
  if (Array.isArray(data)) return removeSpaces(data.map(formatValue).join('')) === compact;
  const values = isRecord(data) ? Object.values(data) : [];
  return values.length === 1 && repeats(text, compact, values[0]);
}

function isJsonOf(text: string, value: unknown): boolean {
  const parsed = parseJson(text);
  return parsed !== undefined && canonicalJson(parsed) === canonicalJson(value);
}

function removeSpaces(text: string): string {
  return text.replace(/\s+/g, '');
}

/** Returns the text that a server's block with this value would have. */
function formatValue(value: unknown): string {
  if (typeof value === 'string') return value;
  return isBlock(value) ? formatBlock(value as ContentBlock) : JSON.stringify(value);
}

/** Returns true for a text or binary block. A record with further fields, such as a message with its id, is data. */
function isBlock(value: unknown): boolean {
  if (!isRecord(value) || !Object.keys(value).every((field) => BLOCK_FIELDS.includes(field))) return false;
  return (value['type'] === 'text' && hasStrings(value, 'text')) || isBinary(value);
}

/** Replaces a binary block with a note. A record with further fields keeps them. */
function removeBinary(value: unknown): unknown {
  if (!isRecord(value) || !isBinary(value)) return value;
  const note = formatBlock(value as ContentBlock);
  return isBlock(value) ? note : { ...value, [value['type'] === 'resource' ? 'resource' : 'data']: note };
}

/** Returns true for a block with an image, a sound or a binary resource. */
function isBinary(value: unknown): boolean {
  const type = valueAt(value, ['type']);
  if (type === 'resource') return hasStrings(valueAt(value, ['resource']), 'uri', 'blob');
  return (type === 'image' || type === 'audio') && hasStrings(value, 'mimeType', 'data');
}

function hasStrings(value: unknown, ...fields: readonly string[]): boolean {
  return fields.every((field) => typeof valueAt(value, [field]) === 'string');
}

/** Returns the text of a block, or a short note in place of other content. */
function formatBlock(block: ContentBlock): string {
  switch (block.type) {
    case 'text':
      return block.text;
    case 'image':
    case 'audio':
      return `[${block.type} ${block.mimeType}, left out]`;
    case 'resource_link':
      return `[${block.name}: ${block.uri}]`;
    case 'resource':
      return 'text' in block.resource ? block.resource.text : `[${block.resource.uri}, left out]`;
  }
  return assertNever(block);
}
