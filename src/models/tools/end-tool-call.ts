/** Ends a tool's call with the outcome that its record shows. */
import { LIMIT_REASONS } from '../../core/delegation/call-limits';
import { type CallOutcome, isInDoubt } from '../../core/delegation/call-outcome';
import { type RecordedOutcome, classifyCall, mayHaveEffect } from '../../core/delegation/classify-call';
import { classifyStep, hasLostReply, readLostReply } from '../../core/delegation/classify-step';
import type { CallRecord } from '../../core/delegation/types';
import { assertNever } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { readCallKey, showInput } from '../gate/writes';
import { endCall } from './end-call';
import type { PlannedCall } from './plan-call';
import type { ToolRun } from './tool-run';
import type { ToolRecord } from './tool-types';

/** Does nothing for a call that has yet to run as a step. Throws if a `min` of the option `calls` is now out of reach. */
export function endToolCall(tools: ToolRun, { call, requested, use }: PlannedCall, ran: ToolRecord): void {
  const recorded = classifyCall({ result: ran });
  const ofRecord = findOutcome(recorded, ran.step ? undefined : readCallKey(tools.context, use));
  if (ofRecord === undefined) return;
  const step = requested && tools.attempt.step?.delegation?.recordAt(requested.place);
  const ofStep = ran.step && step && classifyToolStep(step, ran, recorded);
  const found = ofStep ?? ofRecord;
  const outcome = found.kind === 'unanswered' ? { ...found, shownInput: showInput(call.input) } : found;
  const followsYes = (use.unanswered && mayHaveEffect(recorded)) || undefined;
  const warnings = ofStep && step.warnings;
  // A later attempt gives a logged call the rights of its tool, which are those of a write.
  const hasOnlyRead = use.decided?.effect === 'read' || undefined;
  const failure = ran.error ?? (recorded.kind === 'failed' ? 'Its result was a failure' : undefined);
  const reason = ran.limit ? LIMIT_REASONS[ran.limit] : (ran.refusal ?? failure);
  const keepsPlace = mayHaveEffect(recorded) && !isInDoubt(outcome);
  endCall(
    tools,
    call,
    { outcome, hasRun: true, ...omitUndefined({ warnings, hasOnlyRead, followsYes }) },
    reason === undefined
      ? undefined
      : {
          name: call.name,
          requested,
          reason,
          mayHaveEffect: keepsPlace && !step?.noEffect && call.rights.effect !== 'read',
          isRefused: recorded.kind === 'denied' || recorded.kind === 'expired',
        },
  );
}

/** A failed step is undone, and its second try gets a new key. That undo can find a lost write by the key that it has read. */
function classifyToolStep(
  step: CallRecord,
  { key }: ToolRecord,
  recorded: RecordedOutcome,
): CallOutcome | undefined {
  // This step has completed, and is not undone. Its second try gets its key, but not its effects of `once`.
  if (recorded.kind === 'failed' && key !== undefined)
    return { ...recorded, key, effect: recorded.hasUsedOnce ? 'uncertain' : 'possible' };
  if (!hasLostReply(step)) return classifyStep(step);
  const { hasReadKey } = step.result && 'failure' in step.result ? readLostReply(step.result.failure) : {};
  return { kind: 'unanswered', ...omitUndefined({ hasReadKey }) };
}

/** Returns undefined if the call has not ended. `key`: undefined for a tool with `compensate`, whose step has its effects. */
function findOutcome(recorded: RecordedOutcome, key: string | undefined): CallOutcome | undefined {
  switch (recorded.kind) {
    case 'completed':
    case 'reused':
    case 'denied':
    case 'expired':
    case 'refused':
      return recorded;
    case 'returned':
      return { kind: 'completed' };
    case 'failed':
    case 'unanswered':
      return key === undefined ? { kind: 'failed', effect: 'none' } : { ...recorded, key };
    case 'notRun':
      return recorded.reason === 'limit' ? { kind: 'refused', effect: 'none' } : undefined;
    case 'interrupted':
      return undefined;
    default:
      return assertNever(recorded);
  }
}
