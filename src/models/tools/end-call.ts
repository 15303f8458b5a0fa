/** Every call of a tool, a delegate or a handoff ends here, whether it has run or not. */
import type { CallEnding, NotedCall } from '../loop/call-log';
import type { IncompleteCall } from '../rules/call-counter';
import type { ToolRun } from './tool-run';

/**
 * Logs the outcome of a call. Without an `ending`, the log judges the call by its result for the model.
 *
 * `incomplete`: present if the call has taken a place under `max` of the option `calls`, and does not count towards `min`.
 * Ends the conversation and throws if that `min` is now out of reach.
 */
export function endCall(
  tools: ToolRun,
  call: NotedCall,
  ending: CallEnding | undefined,
  incomplete?: IncompleteCall,
): void {
  const { log, counter } = tools;
  if (ending !== undefined) log.end(call, ending);
  if (incomplete === undefined || counter === undefined) return;
  counter.noteIncomplete(incomplete);
  if (counter.failure === undefined) return;
  tools.failSteps(counter.failure);
  throw counter.failure;
}
