/**
 * Keeps a fork from repeating a write unnoticed. A tool without `compensate` is no step, so only the journal of the
 * original task shows that it has run.
 */
import type { Ask } from '../../activities/questions/ask';
import { mayHaveEffect } from '../../core/delegation/classify-call';
import type { RestartedAgent } from '../../core/task/activity-payloads';
import { CallJournal } from '../../storage/calls/call-journal';
import { type CallStore, openCallStore } from '../../storage/calls/call-places';
import { readOutcome } from '../../storage/calls/read-writes';

/** Returns the names of the tools that may have had an effect in the original task. */
export async function listUsedTools(
  store: CallStore,
  restarted: readonly RestartedAgent[],
): Promise<string[]> {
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
export function warnOfRepeat(ask: Ask): Ask {
  return (asked) =>
    ask({ ...asked, question: `${asked.question} It may repeat a call of the original task.` });
}
