import type { StepResult, ToolSet } from 'ai';
import { LIMIT_REASONS } from '../../core/delegation/call-limits';
import { canonicalJson } from '../../core/values/json';
import type { LoopState } from '../../storage/transcript/entries';
import { digest } from '../../util/digest';
import { isGuardedWrite } from '../tools/call-rights';
import type { JudgedResult } from './call-log';
import { REPAIRS_MAXIMUM } from './read-answer';
import type { CutOff } from '../../core/delegation/work-report';

/**
 * Number of steps in a row with the same tool calls and the same results, after which the model must answer.
 */
const SAME_CALLS_MAXIMUM = 5;
/** Number of answers in a row without a call that ran, after which the model must answer. */
const REFUSED_ANSWERS_MAXIMUM = 5;
/** Number of model calls for one more round of tools and the answer. */
export const CALLS_TO_FINISH = 2;

const REASONS: Readonly<Record<CutOff, string>> = {
  taskFull: LIMIT_REASONS.size,
  maxSteps: 'all calls but one are used up (`maxSteps`)',
  sameCalls: `the last ${SAME_CALLS_MAXIMUM} calls asked the same and got the same`,
  refusedCalls: `every call of the last ${REFUSED_ANSWERS_MAXIMUM} answers was refused or repeated`,
  repairs: 'earlier answers could not be used',
};

/** Returns the result of {@link findCutOff} as a text for the model and the log. */
export function lastCallReason(state: LoopState, hasTools: boolean): string | undefined {
  const cutOff = findCutOff(state, hasTools);
  return cutOff && REASONS[cutOff];
}

/**
 * Returns the reason why the next model call must give the answer, so that the work so far is not lost. Returns
 * undefined if the model may still call tools.
 */
export function findCutOff(
  { answers, left, same, refusedAnswers = 0, repairs, brokenAnswers = 0, isTaskFull, sentBack }: LoopState,
  hasTools: boolean,
): CutOff | undefined {
  if (isTaskFull) return 'taskFull';
  if (answers > 0 && left <= 1) return 'maxSteps';
  if ((same?.[1] ?? 0) >= SAME_CALLS_MAXIMUM) return 'sameCalls';
  if (refusedAnswers >= REFUSED_ANSWERS_MAXIMUM) return 'refusedCalls';
  if (!hasTools) return undefined;
  if (Math.max(repairs, brokenAnswers) >= REPAIRS_MAXIMUM) return 'repairs';
  // A repair resets `answers`.
  const wasSentBack = repairs + brokenAnswers > 0 || sentBack !== undefined;
  return left <= 1 && wasSentBack ? 'maxSteps' : undefined;
}

/** Returns `LoopState.cutOff` after `step`. `state`: the one before its call. */
export function trackCutOff(state: LoopState, { toolCalls }: StepResult<ToolSet>): CutOff | undefined {
  // The repair of a forced answer offers the tools again, but asks only for the answer.
  if (!state.toolsEnded) return toolCalls.length === 0 ? state.cutOff : undefined;
  // A deployment may have raised `maxSteps` since the recorded call.
  return state.cutOff ?? findCutOff(state, true) ?? 'maxSteps';
}

/** Returns `LoopState.same` after `step`. `ignoresResults`: true if equal inputs are enough to make answers equal. */
export function countSame(
  before: LoopState['same'],
  { toolCalls, toolResults }: StepResult<ToolSet>,
  ignoresResults: boolean,
): LoopState['same'] {
  if (toolCalls.length === 0) return undefined;
  const work = [
    toolCalls.map(({ toolName, input }) => [toolName, input ?? null]),
    ignoresResults ? [] : toolResults.map(({ output }) => (output as unknown) ?? null),
  ];
  const hash = digest(canonicalJson(work), 12);
  return [hash, before?.[0] === hash ? before[1] + 1 : 1];
}

/** Returns true if an answer has a write that must not repeat. Each of its runs may return another receipt. */
export function hasSingleWrite(results: readonly JudgedResult[]): boolean {
  return results.some(
    ({ started }) => started?.rights && isGuardedWrite(started.rights) && !started.rights.granted.repeatable,
  );
}

/** Returns true if an answer has only read, and has called a `repeatable` tool. Such an answer waits for a change. */
export function isPolling(results: readonly JudgedResult[]): boolean {
  const rights = results.map(({ started }) => started?.rights);
  return rights.every((one) => one?.writes === 'nothing') && rights.some((one) => one?.granted.repeatable);
}
