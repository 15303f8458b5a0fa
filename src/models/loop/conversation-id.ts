import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import { digest } from '../../util/digest';
import { asJson } from '../prompts/prompt-functions';

/**
 * Returns the id of a conversation in the journal of its step. `isOwn`: true if it is the step's agent with the step's
 * input. That id contains nothing that a deployment can change. If other code calls `act`, it may do so several times,
 * so the id also contains the first messages, with `earlierPrompt` as their text.
 */
export function identifyConversation(
  { context, attempt }: { readonly context: AgentContext; readonly attempt: AttemptState },
  { name, input }: { readonly name: string; readonly input: unknown },
  opening: unknown,
): { readonly id: string; readonly isOwn: boolean } {
  const ids = (attempt.conversations ??= new Set());
  const isOwn = ids.size === 0 && attempt.step?.agent === name && attempt.input?.parsed === input;
  const hash = isOwn
    ? identifyOwn(name, attempt.input?.recorded, context)
    : hashSubject(name, [input, opening]);
  let id = hash;
  for (let number = 2; ids.has(id); number += 1) id = `${hash}-${number}`;
  ids.add(id);
  return { id, isOwn };
}

/** The id contains the input, because the retry of a row keeps its journal, although its input may have been corrected. */
export function identifyOwn(
  agent: string,
  recordedInput: unknown,
  { goal, instruction }: Pick<AgentContext, 'goal' | 'instruction'>,
): string {
  return hashSubject(agent, [recordedInput, goal, instruction]);
}

function hashSubject(agent: string, subject: readonly unknown[]): string {
  return digest(JSON.stringify([agent, subject], asJson), 10);
}
