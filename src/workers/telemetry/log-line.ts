/** Formats the entries of a worker's log. */
import type { LogEntry } from '@temporalio/worker';
import { failureInfo } from '../../core/errors/failure-info';
import { sourceOfFailure } from '../../core/source/error-source';
import { formatError } from './format-error';

export type LogFormat = 'text' | 'json';

type Attributes = Readonly<Record<string, unknown>>;

const HIDDEN = '[hidden]';
const NOT_JSON = '[not JSON]';

/** Attributes whose text is an id or a name. With encryption, the text of all others is hidden. */
const WITHOUT_CONTENT = new Set([
  'namespace',
  'taskQueue',
  'workflowId',
  'workflowRunId',
  'runId',
  'workflowType',
  'activityId',
  'activityType',
  'sdkComponent',
  'state',
  'cadre',
  'task',
  'step',
  'agent',
  'traceId',
  'spanId',
  'type',
  'hook',
  'program',
]);

/** Returns the format that `LOG_FORMAT` names. Warns of an unknown one. */
export function logFormat(given: string | undefined = process.env['LOG_FORMAT']): LogFormat {
  const format = given?.toLowerCase() || 'text';
  if (format === 'text' || format === 'json') return format;
  // Other programs read this variable too, and may know more formats.
  process.emitWarning(`Expected LOG_FORMAT to be text or json, got "${given}". Logs are text`);
  return 'text';
}

/** Returns one line. `hidesContent`: true to leave out error messages and the text of unknown attributes. */
export function logLine(entry: LogEntry, format: LogFormat, hidesContent: boolean): string {
  const { level, meta = {} } = entry;
  const time = new Date(Number(entry.timestampNanos / 1_000_000n)).toISOString();
  const attributes = hidesContent ? withoutContent(meta) : { ...sourceOfFailure(meta['error']), ...meta };
  // Entries of the native code and lines of programs can quote any data.
  const quotes = meta['sdkComponent'] === 'core' || (level === 'INFO' && meta['program'] !== undefined);
  const message = hidesContent && quotes ? HIDDEN : entry.message;
  if (format === 'text')
    return `${time} ${level} ${message}${Object.keys(meta).length === 0 ? '' : ` ${jsonOf(attributes)}`}\n`;
  const { traceId, spanId, task = meta['workflowId'], ...rest } = attributes;
  const fixed = { time, level, message, task, trace_id: traceId, span_id: spanId };
  // An attribute cannot replace a fixed field. An attribute `message` becomes `detail`.
  const detail = rest['message'];
  return `${jsonOf({ ...fixed, ...rest, ...fixed, detail })}\n`;
}

function withoutContent(attributes: Attributes): Attributes {
  const shown = (name: string, value: unknown): unknown => {
    if (value instanceof Error) return failureInfo(value).type;
    if (typeof value === 'string') return WITHOUT_CONTENT.has(name) ? value : HIDDEN;
    return typeof value === 'object' && value !== null ? HIDDEN : value;
  };
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, shown(name, value)]));
}

/** Replaces each attribute that cannot be written, such as a circular one. */
function jsonOf(attributes: Attributes): string {
  try {
    return JSON.stringify(attributes, readableAttribute);
  } catch {
    const entries = Object.entries(attributes).map(([name, one]) => [name, isWritable(one) ? one : NOT_JSON]);
    return JSON.stringify(Object.fromEntries(entries), readableAttribute);
  }
}

function isWritable(value: unknown): boolean {
  try {
    JSON.stringify(value, readableAttribute);
    return true;
  } catch {
    return false;
  }
}

/** Formats errors as text, and leaves out task tokens. */
function readableAttribute(key: string, value: unknown): unknown {
  if (key === 'taskToken') return undefined;
  if (typeof value === 'bigint') return String(value);
  return value instanceof Error ? formatError(value) : value;
}
