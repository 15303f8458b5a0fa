/**
 * Keeps a fork from repeating a write unnoticed. A tool without `compensate` is no step, so only the journal of the
 * original task shows that it has run.
 */
import type { Ask } from '../../activities/questions/ask';
import { isRecord } from '../../core/values/json';
import type { RestartedAgent } from '../../core/task/activity-payloads';
import { CallJournal } from '../../storage/calls/call-journal';
import { type CallStore, openCallStore } from '../../storage/calls/call-places';

/** Returns the names of the tools that have returned, or were interrupted, in the original task. */
export async function listUsedTools(
  store: CallStore,
  restarted: readonly RestartedAgent[],
): Promise<string[]> {
  const used = new Set<string>();
  for (const { action, agent } of restarted) {
    const journal = new CallJournal(openCallStore(store), action, agent);
    await journal.open();
    for (const entry of journal.begun) {
      if (entry.kind !== 'tool' || used.has(entry.name)) continue;
      const { result } = (await journal.recall(entry.call)) ?? {};
      if (isRecord(result) ? 'output' in result : !(await journal.isMarkedUnpaid(entry)))
        used.add(entry.name);
    }
  }
  return [...used];
}

/** Adds the reason to an approval. Steps may be waiting for this question, so its text must not change. */
export function warnOfRepeat(ask: Ask): Ask {
  return (asked) =>
    ask({ ...asked, question: `${asked.question} It may repeat a call of the original task.` });
}
