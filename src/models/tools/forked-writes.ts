/**
 * Keeps a fork from repeating a write unnoticed. A tool without `compensate` is no step, so only the journal of the
 * original task shows that it has run.
 */
import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import type { Ask } from '../../activities/questions/ask';
import { mayHaveEffect } from '../../core/delegation/classify-call';
import type { RestartedAgent } from '../../core/task/activity-payloads';
import { type CallEntry, CallJournal } from '../../storage/calls/call-journal';
import { type CallStore, openCallStore } from '../../storage/calls/call-places';
import { readOutcome } from '../../storage/calls/read-writes';
import { mapConcurrently } from '../../util/map-concurrently';

const READS_AT_ONCE = 8;

/** The facts from which the gate decides whether a call of a tool asks in a fork. */
export interface ForkedWrites {
  /** True if the tool may have had an effect in the original task that the fork's model does not know. */
  wasUsed(tool: string): boolean;
  /** True if the original task may still call the tool. */
  mayBeUsedLater(tool: string): boolean;
}

interface ForkedAgent {
  readonly context: AgentContext;
  readonly attempt: AttemptState;
  readonly transcript: { listDroppedCalls(): CallEntry[] };
  readonly tools: { readonly memoryTools: readonly string[]; isDroppedWithAgent(tool: string): boolean };
}

/** Returns undefined if the agent has nothing to guard. `runsAsStep`: true for a tool about which the task asks. */
export async function openForkedWrites(
  { context, attempt, tools, transcript }: ForkedAgent,
  runsAsStep: (tool: string) => boolean,
): Promise<ForkedWrites | undefined> {
  const { restarted, isOriginalOpen, continued, step } = attempt;
  if (restarted === undefined && !isOriginalOpen) return undefined;
  const made = await listMadeCalls(context.artifacts, restarted ?? []);
  const own = continued && (await step?.attempt.calls.openForConversation())?.journal;
  const copied = own === undefined ? [] : await listCopiedCalls(own, made);
  return {
    wasUsed(tool) {
      if (tools.memoryTools.includes(tool)) return false;
      // The model knows the copied calls, unless its conversation has gone back before them.
      const dropped = new Set(
        copied.length === 0 ? [] : transcript.listDroppedCalls().map(({ call }) => call),
      );
      return made.some(
        (entry) => entry.name === tool && (!copied.includes(entry) || dropped.has(entry.call)),
      );
    },
    mayBeUsedLater: (tool) => isOriginalOpen === true && !runsAsStep(tool) && !tools.isDroppedWithAgent(tool),
  };
}

/** Returns the calls of tools that may have had an effect in the original task. */
export async function listMadeCalls(
  store: CallStore,
  restarted: readonly RestartedAgent[],
): Promise<CallEntry[]> {
  const made: CallEntry[] = [];
  for (const { action, agent } of restarted) {
    const journal = new CallJournal(openCallStore(store), action, agent);
    await journal.open();
    const calls = journal.begun.filter(({ kind, use }) => kind === 'tool' && use?.decided?.effect !== 'read');
    const found = await mapConcurrently(calls, READS_AT_ONCE, async (entry) => {
      const outcome = await readOutcome(journal, entry);
      journal.release(entry.call);
      // A reused result is that of a replaced agent's call, which did run.
      return outcome.kind === 'reused' || mayHaveEffect(outcome) ? [entry] : [];
    });
    made.push(...found.flat());
  }
  return made;
}

/** Returns those of the original's calls whose results the fork has copied into `journal`. */
async function listCopiedCalls(journal: CallJournal, calls: readonly CallEntry[]): Promise<CallEntry[]> {
  const found = await mapConcurrently(calls, READS_AT_ONCE, async (entry) => {
    const own = journal.findEntry(entry.call, entry.try);
    // Another conversation may have made an equal call, which has the same key.
    const isCopy = own?.copy !== undefined && own.by === entry.by;
    return isCopy && (await journal.recall(entry.call)) !== undefined ? [entry] : [];
  });
  return found.flat();
}

/** Adds the reason to an approval. Steps may be waiting for this question, so its text must not change. */
export function warnOfRepeat(ask: Ask, isOriginalOpen: boolean): Ask {
  const reason = isOriginalOpen
    ? 'The original task may have made this call, or may still make it too.'
    : 'It may repeat a call of the original task.';
  return (asked) => ask({ ...asked, question: `${asked.question} ${reason}` });
}
