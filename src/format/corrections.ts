/** Describes how a task corrected its agents: answers that were sent back, refused calls, and early undos. */
import type { LoggedTaskEvent } from '../core/event-log/projection';
import type { TaskState } from '../core/event-log/state';
import { displayAgent, displayStep } from '../core/naming/display-names';
import { isOfEarlierAgent } from '../core/saga/failed-undos';
import { sagaTimeline } from '../core/saga/saga-timeline';
import { oneLine } from '../core/text/one-line';
import { isRecord } from '../core/values/json';

const CORRECTIONS: readonly unknown[] = ['answerSentBack', 'toolRefused'];
const NOTE_MAXIMUM_LENGTH = 300;

/** Returns one note per distinct correction. `decisions` is no list if it was not read, or only in part. */
export function listCorrections(decisions: unknown): string[] {
  const counts = new Map<string, number>();
  for (const { type, rationale } of [decisions].flat().filter(isRecord)) {
    if (!CORRECTIONS.includes(type)) continue;
    const note = oneLine(String(rationale), NOTE_MAXIMUM_LENGTH);
    counts.set(note, (counts.get(note) ?? 0) + 1);
  }
  return Array.from(counts, ([note, count]) => (count === 1 ? note : `${note} (${count} times)`));
}

/** Returns a note for each step that was undone before its agent ran again. A replaced agent already has a note. */
export function describeEarlyUndos(
  state: TaskState,
  events: readonly LoggedTaskEvent[],
): Map<string, string> {
  const notes = new Map<string, string>();
  if (!state.compensations?.some(({ early }) => early)) return notes;
  const { up, down } = sagaTimeline(events);
  for (const undo of down) {
    if (undo.timing !== 'early' || undo.state !== 'undone' || isOfEarlierAgent(state, undo)) continue;
    const { endedAt = Infinity } = undo;
    const again = up.find(
      ({ step, agent, startedAt = 0 }) => agent === undo.agent && step !== undo.step && startedAt >= endedAt,
    );
    if (again === undefined) continue;
    const next = `${displayAgent(again.agent)} ran again as ${displayStep(again.step)}`;
    notes.set(undo.step, `undone before ${next}`);
  }
  return notes;
}
