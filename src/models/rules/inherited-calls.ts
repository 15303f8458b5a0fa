/** Finds the calls that count for a conversation, although they are not in its transcript. */
import { type RemainingCall, readRemainingCalls } from '../../activities/attempt/replaced-work';
import { CadreError } from '../../core/errors/failures';
import type { Conversation } from '../loop/conversation-options';
import type { Conversing } from '../loop/transcript';
import { isWriteTool } from '../tools/provider-tools';
import type { InheritedCalls } from './call-counter';

type Parts = Pick<Conversation<unknown>, 'attempt' | 'tools' | 'rights' | 'settings'>;

/** Returns the agent's calls before a handoff, and the work of replaced agents that no undo takes back. */
export function listInheritedCalls(conversation: Parts): InheritedCalls {
  const { step, replacement, handedTallies = [] } = conversation.attempt;
  // Other code has called `act` in its own step.
  if (step?.agent !== conversation.tools.agent) return { handed: [], remaining: [] };
  if (replacement === undefined) return { handed: handedTallies, remaining: [] };
  const ofTools = keepLastingWrites(conversation, replacement.writes.remaining);
  return { handed: handedTallies, remaining: [...ofTools, ...(step.delegation?.listRemaining() ?? [])] };
}

/** Completes the counts after an attempt has restored its transcript. Throws WorkIncomplete if they are unknown. */
export async function restoreCounts(conversation: Conversing<unknown>): Promise<void> {
  const { transcript, tools } = conversation;
  if (tools.counter === undefined) return;
  if (transcript.hasUncountedCalls)
    throw new CadreError(
      'WorkIncomplete',
      'A release before 0.5.0 began this step and did not count its calls, so `calls` and `check` cannot apply. Let such steps end before you add these options',
    );
  // The retry of a row goes back to its first undone call. Later writes without `compensate` have stayed.
  const dropped = await readRemainingCalls(transcript.listDroppedCalls(), (key) =>
    transcript.readResult(key),
  );
  tools.counter.addRemaining(keepLastingWrites(conversation, dropped));
}

function keepLastingWrites(conversation: Parts, calls: readonly RemainingCall[]): RemainingCall[] {
  return calls.filter(
    ({ name }) => isWriteTool(conversation, name) && !conversation.tools.isDroppedWithAgent(name),
  );
}
