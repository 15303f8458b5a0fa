/** Converts the writes of other steps and turns for the gate: from their records, and into the calls of a history. */
import type { CallOutcome } from '../../core/delegation/call-outcome';
import { classifyCall, findEffectOutcome } from '../../core/delegation/classify-call';
import { isToolAgentName } from '../../core/naming/tool-agent';
import type { LostCall, ReplacedWrite } from '../../core/thread/replaced-write';
import { assertNever, valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { CallEntry, CallJournal } from '../../storage/calls/call-journal';
import { readSentInput } from '../../storage/calls/read-sent-input';
import type { BegunTool } from '../../storage/transcript/entries';
import type { ToolRecord } from '../tools/tool-types';
import type { EarlierCall } from './types';
import { identifyStepCall, identifyTool, identifyToolCall, makeToolCallKey, showInput } from './writes';

/** A call of a tool without `compensate`, as the journal of the step `action` has it. */
interface JournalWrite {
  readonly agent: string;
  readonly action: string;
  readonly name: string;
  readonly use: BegunTool;
  /** Undefined if the call was interrupted. */
  readonly record: ToolRecord | undefined;
  /** Present if the call was stopped while its tool ran, and counts as unanswered. */
  readonly interrupted?: Partial<LostCall> | undefined;
}

export function describeToolWrite(write: JournalWrite): ReplacedWrite {
  const { agent, action, name, use, record, interrupted } = write;
  const recorded = classifyCall(record && { result: record });
  const names = {
    identity: identifyToolCall(agent, use.id),
    callee: identifyTool(agent, name),
    ...(use.unanswered && { followsYes: true as const }),
  };
  if (findEffectOutcome(recorded) === 'completed')
    return { ...names, outcome: 'completed', result: pickResult(record) };
  const key = use.key ?? makeToolCallKey(action, use.id);
  // No record shows whether the tool has read its key, so an equal call asks.
  if (interrupted) return { ...names, outcome: 'unknown', key, unanswered: { name, ...interrupted } };
  // The key does not protect the effects of `once`, which belong to one step.
  const isProtected = recorded.kind === 'failed' && !recorded.hasUsedOnce;
  if (isProtected && recorded.isReported)
    return { ...names, outcome: 'threw', key, reported: omitUndefined({ hasReadKey: recorded.hasReadKey }) };
  if (recorded.kind !== 'unanswered') return { ...names, outcome: isProtected ? 'threw' : 'unknown', key };
  const hasReadKey = recorded.hasUsedOnce ? undefined : recorded.hasReadKey;
  const unanswered = { name, ...record?.lostCall, ...omitUndefined({ hasReadKey }) };
  return { ...names, outcome: 'unknown', key, unanswered };
}

/** Describes a call without a record. Its input is in the model's answer. */
export async function describeInterrupted(
  journal: CallJournal,
  entry: CallEntry,
  isTolerated: boolean,
): Promise<Partial<LostCall>> {
  const input = await readSentInput(journal, entry);
  return {
    ...(input !== undefined && { shownInput: showInput(input) }),
    ...(isTolerated && { isTolerated }),
  };
}

/** Describes the step of a tool with `compensate`, or of an agent in code. */
export function describeStepWrite(
  callee: string,
  input: unknown,
  output: unknown,
  outcome: ReplacedWrite['outcome'],
): ReplacedWrite {
  if (!isToolAgentName(callee))
    return { identity: identifyStepCall(callee, input), callee, outcome, result: { output } };
  // The step of a tool wraps its input and its output. It also completes if that output is a failure.
  const hasFailed = classifyCall({ result: output }).kind === 'failed';
  const identity = identifyStepCall(callee, valueAt(input, ['input']));
  return { identity, callee, outcome: hasFailed ? 'unknown' : outcome, result: pickResult(output) };
}

/** Returns the fields that an equal call gets as its result. */
function pickResult(record: unknown): object {
  return omitUndefined({
    output: valueAt(record, ['output']),
    modelOutput: valueAt(record, ['modelOutput']),
  });
}

/** Marks the unanswered writes that hold up no others, because an equal call has completed or a person has said yes. */
export function markSettled(writes: readonly ReplacedWrite[]): ReplacedWrite[] {
  return writes.map((write, index) => {
    const { unanswered, identity, callee } = write;
    if (unanswered === undefined) return write;
    const settles = (later: ReplacedWrite): boolean =>
      (later.followsYes === true && (!unanswered.isTolerated || later.callee === callee)) ||
      (later.identity === identity && later.outcome === 'completed');
    return writes.slice(index + 1).some(settles) ? waive(write) : write;
  });
}

export function waive(write: ReplacedWrite): ReplacedWrite {
  return write.unanswered ? { ...write, unanswered: { ...write.unanswered, isWaived: true } } : write;
}

/** Returns a write without the name and the input of the call that is compared with it. */
export function toInheritedCall(write: ReplacedWrite): EarlierCall {
  const { unanswered, isRegenerated, isOfEarlierCall } = write;
  const { name, hash = '', isTolerated, isWaived } = unanswered ?? {};
  return {
    input: hash,
    outcome: decodeOutcome(write),
    isWrite: true,
    ...omitUndefined({ name, isTolerated, isWaived, isRegenerated, isOfEarlierCall }),
  };
}

function decodeOutcome({ outcome, key, unanswered, reported }: ReplacedWrite): CallOutcome {
  if (unanswered !== undefined) {
    const { hasReadKey, shownInput } = unanswered;
    return { kind: 'unanswered', ...omitUndefined({ key, hasReadKey, shownInput }) };
  }
  switch (outcome) {
    case 'completed':
      return { kind: 'completed' };
    case 'threw':
      return {
        kind: 'failed',
        effect: 'possible',
        ...omitUndefined({ key }),
        ...(reported && { isReported: true, ...reported }),
      };
    case 'unknown':
      return { kind: 'failed', effect: 'uncertain', ...omitUndefined({ key }) };
    default:
      return assertNever(outcome);
  }
}
