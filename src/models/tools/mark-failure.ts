/** Adds the fields that say how a call has failed to its record. They are decided once, so a later release keeps the outcome. */
import { isLostReply } from '../../core/errors/lost-reply';
import { omitUndefined } from '../../core/values/omit-undefined';
import { hashInput, showInput } from '../gate/writes';
import type { RecordedOutput, ToolCall, ToolRecord } from './tool-types';
import type { ContextUse } from './watch-context';

type Call = Pick<ToolCall, 'input' | 'rights'>;

/** Returns the fields for a tool that has thrown `error`. */
export function markThrown(call: Call, error: unknown, used: ContextUse): ToolRecord {
  return isLostReply(error) ? markUnanswered(call, used) : omitUndefined({ hasUsedOnce: used.hasUsedOnce });
}

/** Returns the record of a tool that has returned. An MCP tool returns its errors too. */
export function markResult(call: Call, record: RecordedOutput, used: ContextUse): ToolRecord {
  return record.isUnanswered ? { ...record, ...markUnanswered(call, used) } : record;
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
