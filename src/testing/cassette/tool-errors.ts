/**
 * A tool's error has another text in each AI SDK. Version 7 puts the name of its class first, and its package for OpenAI
 * wraps the text in JSON. A user's loop may change its version after a recording.
 */
import { removeErrorNames } from '../../core/text/error-names';
import { isRecord, parseJson, valueAt } from '../../core/values/json';
import type { Wordings } from './wordings';

const NAMED_ERROR = /^(?:[A-Z][\w$]*)?(?:Error|Failure): /;

/** Returns a result of `toSupplied` with the errors of tools as AI SDK 6 sends them. */
export function withPlainErrors(supplied: unknown, wordings: Wordings): unknown {
  return JSON.parse(JSON.stringify(supplied), (_key, value: unknown) => {
    if (!isRecord(value)) return value;
    const field = findResultField(value);
    const text = field && value[field];
    return field && typeof text === 'string' ? { ...value, [field]: toPlainError(text, wordings) } : value;
  });
}

/** In order: Chat Completions, Anthropic's API and the Responses API. */
function findResultField({ role, type }: Record<string, unknown>): string | undefined {
  if (role === 'tool' || type === 'tool_result') return 'content';
  return type === 'function_call_output' ? 'output' : undefined;
}

function toPlainError(sent: string, wordings: Wordings): string {
  const wrapped = valueAt(parseJson(sent), ['error']);
  const text = typeof wrapped === 'string' && sent === JSON.stringify({ error: wrapped }) ? wrapped : sent;
  const plain = NAMED_ERROR.test(text) ? removeErrorNames(text) : text;
  // The name or the JSON has hidden Cadre's own texts.
  return plain === sent ? sent : wordings.replace(plain);
}
