/**
 * Keeps a fork from repeating a write unnoticed. A tool without `compensate` is no step, so only the journal of the
 * original task shows that it has run.
 */
import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import type { Ask } from '../../activities/questions/ask';
import { mayHaveEffect } from '../../core/delegation/classify-call';
import type { RestartedAgent } from '../../core/task/activity-payloads';
import { CallJournal } from '../../storage/calls/call-journal';
import { type CallStore, openCallStore } from '../../storage/calls/call-places';
import { readOutcome } from '../../storage/calls/read-writes';

/** The facts from which the gate decides whether a call of a tool asks in a fork. */
export interface ForkedWrites {
  /** True if the tool may have had an effect in the original task. */
  wasUsed(tool: string): boolean;
  /** True if the original task may still call the tool. */
  mayBeUsedLater(tool: string): boolean;
}

interface ForkedAgent {
  readonly context: AgentContext;
  readonly attempt: AttemptState;
  readonly tools: { readonly memoryTools: readonly string[]; isDroppedWithAgent(tool: string): boolean };
}

/** Returns undefined if the agent has nothing to guard. `runsAsStep`: true for a tool about which the task asks. */
export async function openForkedWrites(
  { context, attempt: { restarted, isOriginalOpen }, tools }: ForkedAgent,
  runsAsStep: (tool: string) => boolean,
): Promise<ForkedWrites | undefined> {
  if (restarted === undefined && !isOriginalOpen) return undefined;
  const used = await listUsedTools(context.artifacts, restarted ?? []);
  return {
    wasUsed: (tool) => used.includes(tool) && !tools.memoryTools.includes(tool),
    mayBeUsedLater: (tool) => isOriginalOpen === true && !runsAsStep(tool) && !tools.isDroppedWithAgent(tool),
  };
}

/** Returns the names of the tools that may have had an effect in the original task. */
async function listUsedTools(store: CallStore, restarted: readonly RestartedAgent[]): Promise<string[]> {
  const used = new Set<string>();
  for (const { action, agent } of restarted) {
    const journal = new CallJournal(openCallStore(store), action, agent);
    await journal.open();
    for (const entry of journal.begun) {
      if (entry.kind !== 'tool' || entry.use?.decided?.effect === 'read' || used.has(entry.name)) continue;
      const outcome = await readOutcome(journal, entry);
      // A reused result is that of a replaced agent's call, which did run.
      if (outcome.kind === 'reused' || mayHaveEffect(outcome)) used.add(entry.name);
    }
  }
  return [...used];
}

/** Adds the reason to an approval. Steps may be waiting for this question, so its text must not change. */
export function warnOfRepeat(ask: Ask, isOriginalOpen: boolean): Ask {
  const reason = isOriginalOpen
    ? 'The original task may have made this call, or may still make it too.'
    : 'It may repeat a call of the original task.';
  return (asked) => ask({ ...asked, question: `${asked.question} ${reason}` });
}
