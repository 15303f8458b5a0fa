import type { StepResult, ToolSet } from 'ai';
import { canonicalJson } from '../core/json';

/**
 * Number of steps in a row with the same tool calls and the same results, after which the model must answer.
 */
const SAME_CALLS_MAXIMUM = 5;

/**
 * Returns the reason why the next model call must give the answer, so that the work of `steps` is not lost.
 * Returns undefined if the model may still call tools. `callsLeft` is the maximum number of model calls,
 * including those in `steps`. `isContinued`: true if the provider has paused an answer before `steps`.
 */
export function lastCallReason(
  steps: readonly StepResult<ToolSet>[],
  callsLeft: number,
  isContinued: boolean,
): string | undefined {
  if (steps.length === 0 && !isContinued) return undefined;
  if (steps.length >= callsLeft - 1) return 'all calls but one are used up (`maxSteps`)';
  const latest = steps.slice(-SAME_CALLS_MAXIMUM).map(workOf);
  const repeats = latest.length === SAME_CALLS_MAXIMUM && new Set(latest).size === 1;
  return repeats ? `the last ${SAME_CALLS_MAXIMUM} calls asked the same and got the same` : undefined;
}

/** Returns the tool calls of a step and their results. */
function workOf({ toolCalls, toolResults }: StepResult<ToolSet>): string {
  return canonicalJson([
    toolCalls.map(({ toolName, input }) => [toolName, input ?? null]),
    toolResults.map(({ output }) => (output as unknown) ?? null),
  ]);
}
