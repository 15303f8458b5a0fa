/** Keeps the histories of the delegates with `remembers` in the state of their thread. An edit restores that state. */
import { isConversationKey, listThreadHistories } from '../../../core/delegation/remembered-calls';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { TaskState } from '../../../core/event-log/state';
import type { KeptHistory, ThreadState } from '../../../core/thread/records';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { TurnRecords } from '../../../storage/thread/thread-store';

/** Returns the field `delegates` after a completed turn. */
export function addHistories(before: ThreadState, turn: string, task: TaskState): ThreadState['delegates'] {
  const histories = [...listThreadHistories(task)];
  if (histories.length === 0) return before.delegates;
  const added = histories.map(([key, history]) => [key, { history, turn }] as const);
  return { ...before.delegates, ...Object.fromEntries(added) };
}

/** Takes each delegate back to before the first of the `undone` turns that has called it. Its later calls rest on that one. */
export async function dropUndoneHistories(
  state: ThreadState,
  undone: readonly string[],
  artifacts: ArtifactStore,
): Promise<ThreadState> {
  const { delegates, ...rest } = state;
  if (delegates === undefined || undone.length === 0) return state;
  const starts = await Promise.all(undone.map((turn) => readStateBefore(turn, artifacts)));
  const oldest = Math.min(...starts.map((start) => start?.ended ?? 0));
  const kept: Record<string, KeptHistory> = {};
  for (const [key, last] of Object.entries(delegates)) {
    if (isConversationKey(key)) {
      // Like its thread, a conversation keeps an undone turn, and gets a note.
      kept[key] = last;
      continue;
    }
    let standing: KeptHistory | undefined = last;
    for (let link: KeptHistory | undefined = last; link !== undefined;) {
      const before = await readStateBefore(link.turn, artifacts);
      if (before !== undefined && before.ended < oldest) break;
      if (undone.includes(link.turn)) standing = before?.delegates?.[key];
      link = before?.delegates?.[key];
    }
    if (standing !== undefined) kept[key] = standing;
  }
  return { ...rest, ...omitUndefined({ delegates: Object.keys(kept).length === 0 ? undefined : kept }) };
}

async function readStateBefore(turn: string, artifacts: ArtifactStore): Promise<ThreadState | undefined> {
  const start = await new TurnRecords(artifacts, turn).start.read();
  return start?.kind === 'started' ? start.state : undefined;
}
