/** Finds the calls that count for a conversation, although they are not in its transcript. */
import { readRemainingCalls, readReplacedWrites } from '../../activities/attempt/replaced-work';
import { CadreError } from '../../core/errors/failures';
import type { Conversation } from '../loop/conversation-options';
import type { Conversing } from '../loop/transcript';
import { isWriteTool } from '../tools/provider-tools';
import type { InheritedCalls } from './call-counter';
import type { Leftovers, RemainingCall } from '../../core/delegation/call-tally';
import { openCallStore } from '../../storage/calls/call-places';

type Parts = Pick<Conversation<unknown>, 'attempt' | 'tools' | 'rights' | 'settings'>;

/** Returns the agent's calls before a handoff, and the lasting work of replaced agents and of a row's earlier tries. */
export async function readInheritedCalls(conversation: Parts): Promise<InheritedCalls> {
  const { step, replacement, leftovers, handedTallies: handed = [] } = conversation.attempt;
  // Other code has called `act` in its own step.
  if (step?.agent !== conversation.tools.agent) return { handed: [], remaining: [] };
  // A fork has spare calls too, but it is a new task.
  if (replacement === undefined && leftovers === undefined) return { handed, remaining: [] };
  const ofTools = [
    ...(replacement?.writes.remaining ?? []),
    ...(await readEarlierTries(conversation, leftovers?.tries ?? [])),
  ];
  const ofDelegates = [...(step.delegation?.listRemaining() ?? []), ...(leftovers?.calls ?? [])];
  return { handed, remaining: [...keepLastingWrites(conversation, ofTools), ...ofDelegates] };
}

/** Returns the writes in the journals that the attempt does not read anyway. No call gets their results. */
async function readEarlierTries(
  { attempt, tools }: Parts,
  tries: Leftovers['tries'],
): Promise<RemainingCall[]> {
  const { artifacts, idempotencyKey } = tools.context;
  const read = [{ agent: tools.agent, action: idempotencyKey }, ...(attempt.replacement?.replaced ?? [])];
  const others = tries.filter(
    ({ agent, action }) => !read.some((one) => one.agent === agent && one.action === action),
  );
  const { remaining } = await readReplacedWrites(openCallStore(attempt.scope?.rowCalls ?? artifacts), others);
  return remaining.map(({ name, work }) => ({ name, work }));
}

/** Completes the counts after an attempt has restored its transcript. Throws WorkIncomplete if they are unknown. */
export async function restoreCounts(conversation: Conversing<unknown>): Promise<void> {
  const { transcript, tools } = conversation;
  if (tools.counter === undefined) return;
  if (transcript.state.hasUncountedCalls)
    throw new CadreError(
      'WorkIncomplete',
      'An earlier release began this step and did not count its calls, so `calls` and `check` cannot apply. Let such steps end before you add these options',
    );
  // The retry of a row goes back to its first undone call. Later writes without `compensate` have stayed.
  const dropped = await readRemainingCalls(await transcript.listDroppedTries(), (key) =>
    transcript.readResult(key),
  );
  tools.counter.addRemaining(keepLastingWrites(conversation, dropped));
}

function keepLastingWrites(conversation: Parts, calls: readonly RemainingCall[]): RemainingCall[] {
  return calls.filter(
    ({ name }) => isWriteTool(conversation, name) && !conversation.tools.isDroppedWithAgent(name),
  );
}
