/** Up to 0.7.0, the rows of all tenants used the team's knowledge, so their events do not say so. */
import type { TaskEvent } from '../../../../core/event-log/event';
import { type BatchInput, keepsTeamKnowledge } from '../../core/batch';
import type { RowEntry } from '../../core/row-state';

/** Adds `keepsTeamKnowledge` to the first events of a row, if its batch keeps the team's knowledge. */
export function markIfEarlier(entries: readonly RowEntry[], batch: BatchInput): readonly RowEntry[] {
  if (!keepsTeamKnowledge(batch)) return entries;
  return entries.map((entry) => ({ ...entry, events: entry.events.map(markEvent) }));
}

function markEvent(event: TaskEvent): TaskEvent {
  if (event.type === 'taskStarted') return { ...event, keepsTeamKnowledge: true };
  if (event.type !== 'taskResumed') return event;
  return { ...event, snapshot: { ...event.snapshot, keepsTeamKnowledge: true } };
}
