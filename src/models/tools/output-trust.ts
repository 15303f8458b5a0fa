/** Decides whether the output of a model agent is trusted. `core/task/find-authors.ts` applies that to its readers. */
import type { AgentContext } from '../../activities/agent-context';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { hasBuiltInAct } from '../../activities/definition/built-in-mark';
import type { CheckedAgent } from '../checked-agent';
import type { ConversationTrust } from './trust';
import { mayHaveUnmarkedText } from './unmarked-text';

/** Returns true if no stranger's text can be in the step's output. Call it when the conversation has ended. */
export function isOutputTrusted<Input, Output>(
  { definition, space }: CheckedAgent<Input, Output>,
  context: AgentContext,
  trust: ConversationTrust,
): boolean {
  const attempt = readAttemptState(context);
  if (mayHaveUnmarkedText(attempt, definition.name)) return false;
  // A user's function around the agent may add any text.
  if (attempt.step?.agent !== definition.name || !hasBuiltInAct(attempt.team?.get(definition.name)))
    return false;
  // The output can have files that the model has never read.
  if (space !== undefined || context.workspace !== undefined) return false;
  // The second fact covers the results of the last calls, which no prompt has had.
  return !trust.hasReadUntrusted && !trust.willReadUntrusted;
}
