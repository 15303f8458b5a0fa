/** The intended differences between the AI SDK alone and Cadre. See `WrappedAgentDefinition`. */
import { types } from 'node:util';
import { canonicalJson, isRecord } from '../../../src/core/values/json';
import { UNTRUSTED_RULE, withoutMarks } from '../../../src/util/untrusted';

/** Times and ids of one process, and Cadre's own signal and retries. */
const OWN_FIELDS = ['callId', 'performance', 'toolExecutionMs', 'abortSignal', 'maxRetries'];
/** Hooks that decide something run again after an interruption, with the same arguments. */
const REPEATED = ['prepareStep', 'stopWhen'];
/** Parallel calls that wait have no fixed order. */
const UNORDERED = ['tools', 'toModelOutput', 'onToolExecutionStart', 'onToolExecutionEnd', 'repairToolCall'];

export function withoutIntended(value: unknown): unknown {
  // Cadre marks untrusted text, and explains the marks in the instructions.
  if (typeof value === 'string')
    return value
      .replace(`\n\n${UNTRUSTED_RULE}`, '')
      .replace(/<untrusted .*>$/s, (marked) => withoutMarks(marked));
  // Recorded messages are JSON.
  if (types.isDate(value)) return value.toISOString();
  if (value instanceof URL) return value.href;
  if (Buffer.isBuffer(value)) return value.toJSON();
  // Providers take the data of a file in either form.
  if (types.isUint8Array(value)) return Buffer.from(value).toString('base64');
  // A record keeps only the message of an error.
  if (value instanceof Error) return withoutIntended(value.message);
  if (Array.isArray(value)) return value.map(withoutIntended);
  if (!isRecord(value)) return typeof value === 'function' ? undefined : value;
  // The model reads JSON results as text, which can have marks.
  if (value['type'] === 'json' && 'value' in value)
    return { type: 'text', value: JSON.stringify(value['value']) };
  const fields = Object.entries(value).flatMap(([name, field]): [string, unknown][] => {
    // Cadre notes the provider in the metadata.
    const isNote = isRecord(field) && Object.keys(field).join() === 'cadre';
    // Events name Cadre's wrappers of the tools, and its selection among them.
    const isWrapped = 'callId' in value && ['tools', 'activeTools', 'toolChoice'].includes(name);
    // A rebuilt step has the reason for an invalid call only in that call's result.
    const isReason = value['invalid'] === true && name === 'error';
    // Only the attempt that has sent a call has the headers of its response.
    const isLive = name === 'headers' && 'timestamp' in value;
    return OWN_FIELDS.includes(name) || isLive || isNote || isWrapped || isReason || field === undefined
      ? []
      : [[name, withoutIntended(field)]];
  });
  return Object.fromEntries(fields);
}

/** Hooks get the files of a prompt without the wrapper of their data. */
function unwrapFile(key: string, value: unknown): unknown {
  return key === 'data' && isRecord(value) ? (value['data'] ?? value['url'] ?? value) : value;
}

export function toComparable(trace: Record<string, unknown[]>): Record<string, unknown[]> {
  return Object.fromEntries(
    Object.entries(trace).map(([kind, events]) => {
      const texts = events.map((event) => canonicalJson(event));
      const kept = REPEATED.includes(kind)
        ? [...new Set(texts)]
        : UNORDERED.includes(kind)
          ? texts.toSorted()
          : texts;
      return [
        kind,
        kept.map((text): unknown => JSON.parse(text, kind === 'requests' ? undefined : unwrapFile)),
      ];
    }),
  );
}

/** Returns the paths at which two traces differ, because their whole difference has thousands of lines. */
export function listDifferences(sdk: unknown, cadre: unknown, path = ''): string[] {
  if (typeof sdk === 'object' && typeof cadre === 'object' && sdk && cadre)
    return Object.keys({ ...sdk, ...cadre })
      .flatMap((key) => listDifferences(Reflect.get(sdk, key), Reflect.get(cadre, key), `${path}.${key}`))
      .slice(0, path === '' ? undefined : 3);
  const show = (value: unknown): string => JSON.stringify(value)?.slice(0, 120);
  return sdk === cadre ? [] : [`${path}: the SDK has ${show(sdk)}, and Cadre has ${show(cadre)}`];
}
