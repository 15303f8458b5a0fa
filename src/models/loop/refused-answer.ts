/** Finds the answers in which Cadre itself has refused or reused every call. Five in a row end the loop. */
import type { StepResult, ToolSet } from 'ai';
import { assertNever } from '../../core/values/json';
import type { EndedCall } from '../../storage/transcript/ended-call';
import type { JudgedResult } from './call-log';

/** `position`: the index in `logged` at which the calls of this answer begin. */
export function isRefusedAnswer(
  { toolCalls, finishReason }: StepResult<ToolSet>,
  results: readonly JudgedResult[],
  logged: readonly EndedCall[],
  position: number,
): boolean {
  // Calls that the output limit has cut off have their own repair.
  if (results.length === 0 || finishReason === 'length') return false;
  return results.every(({ result, name, ending, started }) => {
    const { outcome } = ending;
    switch (outcome.kind) {
      case 'refused':
      case 'skipped':
        return true;
      case 'invalid':
        // The error of a provider's tool has this outcome too.
        return toolCalls.some(({ toolCallId, invalid }) => invalid && toolCallId === result.toolCallId);
      // The first no is a person's. The first reuse is progress of a replacement, or of a turn that is tried again.
      case 'denied':
      case 'reused':
        return logged.slice(0, position).some((call) => call.name === name && call.input === started?.hash);
      case 'completed':
      case 'idle':
      case 'unfinished':
      case 'failed':
      case 'unanswered':
      case 'expired':
        return false;
      default:
        return assertNever(outcome);
    }
  });
}
