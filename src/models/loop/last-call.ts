import type { StepResult, ToolSet } from 'ai';
import { LIMIT_REASONS } from '../../core/delegation/call-limits';
import { canonicalJson } from '../../core/json';
import type { LoopState } from '../../storage/transcript/entries';
import { digest } from '../../util/digest';
import { REPAIRS_MAXIMUM } from './read-answer';

/**
 * Number of steps in a row with the same tool calls and the same results, after which the model must answer.
 */
const SAME_CALLS_MAXIMUM = 5;
/** Number of model calls for one more round of tools and the answer. */
export const CALLS_TO_FINISH = 2;

/**
 * Returns the reason why the next model call must give the answer, so that the work so far is not lost. Returns
 * undefined if the model may still call tools.
 */
export function lastCallReason(
  { answers, left, same, repairs, isTaskFull }: LoopState,
  hasTools: boolean,
): string | undefined {
  if (isTaskFull) return LIMIT_REASONS.size;
  if (answers > 0 && left <= 1) return 'all calls but one are used up (`maxSteps`)';
  if ((same?.[1] ?? 0) >= SAME_CALLS_MAXIMUM)
    return `the last ${SAME_CALLS_MAXIMUM} calls asked the same and got the same`;
  return hasTools && repairs === REPAIRS_MAXIMUM ? 'earlier answers could not be used' : undefined;
}

/** Returns `LoopState.same` after `step`. */
export function countSame(
  before: LoopState['same'],
  { toolCalls, toolResults }: StepResult<ToolSet>,
): LoopState['same'] {
  if (toolCalls.length === 0) return undefined;
  const work = [
    toolCalls.map(({ toolName, input }) => [toolName, input ?? null]),
    toolResults.map(({ output }) => (output as unknown) ?? null),
  ];
  const hash = digest(canonicalJson(work), 12);
  return [hash, before?.[0] === hash ? before[1] + 1 : 1];
}
