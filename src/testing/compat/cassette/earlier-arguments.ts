/** Lets cassettes of earlier versions match, in which a tool's input was quoted even if it was a string of JSON. */
import { isRecord, parseJson } from '../../../core/values/json';

/** Returns the body of a recorded request with the arguments of its tool calls, as they are sent today. */
export function unquoteArguments(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unquoteArguments);
  if (!isRecord(value)) return value;
  for (const field of ['messages', 'tool_calls', 'function'])
    if (field in value) return { ...value, [field]: unquoteArguments(value[field]) };
  const input = typeof value['arguments'] === 'string' ? parseJson(value['arguments']) : undefined;
  return typeof input === 'string' && parseJson(input) !== undefined ? { ...value, arguments: input } : value;
}
