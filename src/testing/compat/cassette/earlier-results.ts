/** Versions up to 0.4.0 appended all structured content to the text of an MCP result, and kept base64. */
import { isRecord, parseJson } from '../../../core/values/json';
import { appendData, removeBase64 } from '../../../models/mcp/result-text';

/** A marked result of a tool whose name has the form `SERVER_TOOL`. Summaries and handoffs quote it within a text. */
const MARKED = /(<untrusted id="(\w+)" from="tool [\w-]+_[\w-]+">\n)([^]*?)(?=\n<\/untrusted id="\2">)/g;
/** The end of a result that was cut within its structured content. */
const CUT_DATA = /\n\{".*\n\[cut after \d+ of \d+ bytes\]$/;

/** Returns a request's body with results that are the same for all versions. Use it only for comparisons. */
export function normalizeResults(body: unknown): unknown {
  return JSON.parse(JSON.stringify(body ?? null), (_key, value: unknown) => {
    if (typeof value === 'string')
      return value.replace(MARKED, (_all, mark: string, _id, text: string) => mark + normalizeResult(text));
    if (!isRecord(value)) return value;
    // The results of trusted tools have no marks.
    const field = findResultField(value);
    const text = field && value[field];
    const isUnmarked = field !== undefined && typeof text === 'string' && !text.startsWith('<untrusted ');
    return isUnmarked ? { ...value, [field]: normalizeResult(text) } : value;
  });
}

export function findResultField({ role, type }: Record<string, unknown>): string | undefined {
  if (type === 'function_call_output') return 'output';
  return role === 'tool' || type === 'tool_result' ? 'content' : undefined;
}

function normalizeResult(result: string): string {
  const whole = result.replace(CUT_DATA, '').replace(/(?<=\n\[cut after \d+ of )\d+(?= bytes\]$)/, '');
  const end = whole.lastIndexOf('\n');
  const data = /^[[{]/.test(whole.slice(end + 1)) ? parseJson(whole.slice(end + 1)) : undefined;
  if (data === undefined) return removeBase64(whole);
  const text = whole.slice(0, Math.max(0, end));
  const today = appendData(text, data);
  // The text itself may end with a line of JSON, which is then the last line of today's result.
  return today === text ? normalizeResult(text) : removeBase64(today);
}
