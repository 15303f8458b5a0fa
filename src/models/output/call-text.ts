/** Recognises tool calls that a model has written as text, because its server did not parse them. */
import { isRecord, parseJson } from '../../core/values/json';

/** The marks of Hermes and Qwen, Mistral, Llama and Markdown around a call. */
const MARKS = /<\/?tool_call>|\[TOOL_CALLS\]|<\|python_tag\|>|^```(?:json)?$/m;
/** The XML format of Qwen3-Coder, and the custom format of Llama. */
const FUNCTION_TAG = /^<function=([\w.-]+)>[^]*<\/function>$/;

const OPENING_MARKS = ['', '<tool_call>', '[TOOL_CALLS]', '<|python_tag|>', '```', '```json'];
const FIRST_FIELDS = ['name', 'arguments', 'parameters', 'type', 'function', 'id'];
const BODY_STARTS = ['<function=', ...FIRST_FIELDS.flatMap((field) => [`{"${field}"`, `[{"${field}"`])];
/** The usual beginnings of a call, without white space. */
const STARTS = OPENING_MARKS.flatMap((mark) => BODY_STARTS.map((body) => mark + body));
const START_LENGTH = 200;

/** Returns true if a text that is still streaming may become a call. */
export function mayBeginCall(text: string): boolean {
  const begun = text.slice(0, START_LENGTH).replaceAll(/\s/g, '');
  return STARTS.some((start) => start.startsWith(begun) || begun.startsWith(start));
}

/** Returns the names of the called tools. Empty unless the whole text consists of calls. */
export function listCallsInText(text: string): string[] {
  const pieces = text.split(MARKS).map((piece) => piece.trim());
  const names = pieces.filter((piece) => piece !== '').flatMap(readNames);
  return names.every((name) => name !== undefined) ? names : [];
}

/** An item is undefined if it is no call. */
function readNames(piece: string): (string | undefined)[] {
  const tagged = FUNCTION_TAG.exec(piece);
  if (tagged !== null) return [tagged[1]];
  return [parseJson(piece)].flat().map(readName);
}

function readName(value: unknown): string | undefined {
  if (!isRecord(value)) return undefined;
  const call = isRecord(value['function']) ? value['function'] : value;
  const { name } = call;
  const hasInput = 'arguments' in call || 'parameters' in call;
  return hasInput && typeof name === 'string' ? name : undefined;
}
