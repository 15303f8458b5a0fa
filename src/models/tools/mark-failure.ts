/** Adds the fields that say how a call has failed to its record. They are decided once, so a later release keeps the outcome. */
import { isLostReply } from '../../core/errors/lost-reply';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { hashInput, showInput } from '../gate/writes';
import type { RecordedOutput, ToolCall, ToolRecord } from './tool-types';
import type { ContextUse } from './watch-context';

type Call = Pick<ToolCall, 'input' | 'rights'>;

/** Returns the fields for a tool that has thrown `error`. */
export function markThrown(call: Call, error: unknown, used: ContextUse): ToolRecord {
  return isLostReply(error) ? markUnanswered(call, used) : omitUndefined({ hasUsedOnce: used.hasUsedOnce });
}

/**
 * Returns the record of a tool that has returned. An MCP tool returns its errors too. `isWrite`: true for a model's write
 * to the outside world. For any other call, `{ ok: false }` is an ordinary result.
 */
export function markResult(
  call: Call,
  { isReported, ...record }: RecordedOutput,
  used: ContextUse,
  isWrite: boolean,
): ToolRecord {
  if (record.isUnanswered) return { ...record, ...markUnanswered(call, used) };
  if (record.modelOutput?.type === 'error-text' || record.modelOutput?.type === 'error-json')
    return { ...record, hasErrorOutput: true, ...omitUndefined({ hasUsedOnce: used.hasUsedOnce }) };
  const hasFailed = isWrite && (isReported ?? reportsFailure(record.output));
  return hasFailed ? { ...record, isReported: true, ...used } : record;
}

/** Only the top of a result counts, and only these exact values. */
export function reportsFailure(result: unknown): boolean {
  if (!isRecord(result)) return false;
  return result['success'] === false || result['ok'] === false || result['isError'] === true;
}

function markUnanswered({ input, rights }: Call, used: ContextUse): ToolRecord {
  const isTolerated = rights.onFailure === 'return' || undefined;
  const lostCall = {
    shownInput: showInput(input),
    hash: hashInput(input),
    ...omitUndefined({ isTolerated }),
  };
  return { isUnanswered: true, ...used, lostCall };
}
