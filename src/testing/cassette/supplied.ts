/** Reduces the body of a request to what the user supplied. A cassette stores and compares this form. */
import { canonicalJson, isRecord, valueAt } from '../../core/values/json';
import { wellFormed } from '../../models/providers/well-formed';
import { digest } from '../../util/digest';
import { withoutBreakpoints } from '../without-breakpoints';
import type { Wordings } from './wordings';

/** Budgets change the output limit. */
const LIMITS = ['max_tokens', 'max_completion_tokens', 'max_output_tokens'] as const;
const REASONING = ['messages.reasoning_content', 'messages.reasoning_details'] as const;
/** The field with the messages in Chat Completions and Anthropic's API, and that in the Responses API. */
const MESSAGE_FIELDS = ['messages', 'input'] as const;
/** Length from which a string without spaces, such as a file, is stored as a hash. */
const HASHED_LENGTH = 1024;
/** The marks of untrusted text with their line breaks: as they are, in JSON, and in JSON within JSON. */
const MARKS = new RegExp(
  [String.raw`\n`, String.raw`\\n`, String.raw`\\\\n`]
    .flatMap((lineBreak, depth) => {
      const quote = String.raw`\\{${2 ** depth - 1}}"`;
      const id = String.raw`untrusted id=${quote}\w*${quote}`;
      return [String.raw`<${id} from=${quote}[^"]*">${lineBreak}`, `${lineBreak}</${id}>`];
    })
    .join('|'),
  'g',
);

export function toSupplied(body: unknown, wordings: Wordings): unknown {
  const reduced: unknown = JSON.parse(JSON.stringify(withoutVariableFields(body)), (_key, value: unknown) =>
    typeof value === 'string' ? hashIfData(wordings.replace(value)) : value,
  );
  return isRecord(reduced) ? simplify(reduced) : reduced;
}

/** Returns the part of a result of {@link toSupplied} that is compared. Earlier releases kept OpenAI's breakpoints in it. */
export function toComparedBody(supplied: unknown): unknown {
  return withoutTrustMarks(isRecord(supplied) ? simplify(withoutBreakpoints(supplied)) : supplied);
}

function simplify(body: Readonly<Record<string, unknown>>): unknown {
  const supplied = { ...body };
  if ('system' in supplied) supplied['system'] = simplifyContent(supplied['system']);
  if (supplied['system'] === '') delete supplied['system'];
  const { field, messages } = readMessages(supplied);
  if (field !== undefined) supplied[field] = messages.flatMap(simplifyMessage);
  return supplied;
}

/** Cadre decides which texts get the marks, so they do not count. */
function withoutTrustMarks(supplied: unknown): unknown {
  return JSON.parse(JSON.stringify(supplied), (_key, value: unknown) =>
    typeof value === 'string' ? hashIfData(value.replace(MARKS, '')) : value,
  );
}

/** Removes the fields that depend on budgets, on timing and on the provider's cache. */
export function withoutVariableFields(body: unknown): unknown {
  const unmarked = isRecord(body) ? withoutBreakpoints(body) : body;
  return wellFormed(withoutFields(unmarked, [...LIMITS, ...REASONING])) ?? null;
}

/** Removes the fields with these dotted paths. A path applies to every item of a list. */
export function withoutFields(value: unknown, paths: readonly string[]): unknown {
  return paths.reduce((rest, path) => withoutField(rest, path.split('.')), value);
}

export function readMessages(body: unknown): { readonly field?: string; readonly messages: unknown[] } {
  for (const field of MESSAGE_FIELDS) {
    const messages = valueAt(body, [field]);
    if (Array.isArray(messages)) return { field, messages };
  }
  return { messages: [] };
}

/** Returns true if `later` only adds answers of the model to `earlier`. Both are results of {@link toSupplied}. */
export function addsOnlyAnswers(earlier: unknown, later: unknown): boolean {
  const { field, messages } = readMessages(later);
  const { length } = readMessages(earlier).messages;
  const added = messages.slice(length);
  if (field === undefined || added.length === 0 || !added.every(isAnswer)) return false;
  return (
    canonicalJson({ ...(later as object), [field]: messages.slice(0, length) }) === canonicalJson(earlier)
  );
}

export function isAnswer(message: unknown): boolean {
  return valueAt(message, ['role']) === 'assistant' || valueAt(message, ['type']) === 'reasoning';
}

function hashIfData(text: string): string {
  return text.length >= HASHED_LENGTH && !/\s/.test(text) ? `sha256:${digest(text, 32)}` : text;
}

/** Returns an empty list for a message that had only Cadre's texts. */
function simplifyMessage(message: unknown): unknown[] {
  if (!isRecord(message) || !('content' in message)) return [message];
  const content = simplifyContent(message['content']);
  const isEmpty =
    content === '' && Object.keys(message).every((name) => name === 'role' || name === 'content');
  return isEmpty ? [] : [{ ...message, content }];
}

/** Removes empty text parts. A single text part becomes a string, as it does in some APIs. */
function simplifyContent(content: unknown): unknown {
  if (!Array.isArray(content)) return content;
  const parts = (content as unknown[]).filter((part) => readPlainText(part) !== '');
  if (parts.length === 0) return '';
  return (parts.length === 1 ? readPlainText(parts[0]) : undefined) ?? parts;
}

function readPlainText(part: unknown): unknown {
  return isRecord(part) && Object.keys(part).length === 2 && 'type' in part ? part['text'] : undefined;
}

function withoutField(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutField(item, path));
  const [name = '', ...rest] = path;
  if (!isRecord(value) || !Object.hasOwn(value, name)) return value;
  const { [name]: found, ...others } = value;
  return rest.length === 0 ? others : { ...others, [name]: withoutField(found, rest) };
}
