/** Answers the recovery check for cassettes of 0.7.0 and earlier. Those versions made no such call. */
import { isRecord } from '../../core/values/json';
import { RECOVERY_MARK, isRecoveryCheck } from '../../models/rules/recovery-question';
import { PromptCache } from '../scripted-model/prompt-cache';
import { wholeAnswer } from '../scripted-model/reply';
import { findWire } from '../scripted-model/wires';
import { type RecordedReply, type RecordedRequest, replyBody } from './exchange';
import type { Tape } from './tape';

/** Returns the recorded reply to the check, or a yes. Returns undefined for other requests, and for newer cassettes. */
export function replayRecoveryCheck(
  tape: Pick<Tape, 'hasEarlierRecordings' | 'takeEqual'>,
  request: RecordedRequest,
): RecordedReply | undefined {
  const { path, body } = request;
  const wire = findWire(path);
  if (!tape.hasEarlierRecordings || wire === undefined || !isRecord(body)) return undefined;
  // The parser refuses requests that a real provider may have accepted, so it gets only a likely check.
  if (!JSON.stringify(body).includes(RECOVERY_MARK)) return undefined;
  const parsed = wire.parse(body);
  if (!isRecoveryCheck(parsed.system)) return undefined;
  const recorded = tape.takeEqual(request);
  if (recorded !== undefined) return recorded;
  const scripted = { ...parsed, call: 0, turn: 1, format: wire.format, bytes: 0, body };
  const usage = { inputTokens: 0, outputTokens: 0 };
  const yes = wholeAnswer({ kind: 'answer', text: 'yes', usage }, scripted, new PromptCache(), {});
  const type = parsed.stream ? 'text/event-stream' : 'application/json';
  const text = parsed.stream ? wire.events(yes, body).join('') : wire.body(yes, body);
  return { status: 200, headers: { 'content-type': type }, body: replyBody(text, type) };
}
