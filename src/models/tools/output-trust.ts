/** Decides whether the output of a model agent is trusted. `core/task/find-authors.ts` applies that to its readers. */
import type { AgentContext } from '../../activities/agent-context';
import { type AttemptState, readAttemptState } from '../../activities/attempt/attempt-state';
import { hasBuiltInAct } from '../../activities/definition/built-in-mark';
import type { CheckedAgent } from '../checked-agent';
import type { ConversationTrust } from './trust';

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

/** Returns true if the conversation may have a stranger's text that no mark shows. A handoff passes this on. */
export function mayHaveUnmarkedText(
  { team, authors, replacement, hasPromptedSharedData }: AttemptState,
  agent: string,
): boolean {
  // Knowledge and notes do not record who wrote them.
  if (hasPromptedSharedData || authors?.hasUnmarkedText) return true;
  // A replacement has the input of the agents before it.
  const readers = [agent, ...(replacement?.replaced ?? []).map((one) => one.agent)];
  return readers.some((name) => team?.get(name)?.trusted === false);
}
