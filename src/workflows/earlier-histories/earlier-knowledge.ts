/** Up to 0.7.0, the tasks of all tenants used the team's knowledge. A task that began then keeps it. */
import { isEarlierRow } from '../../core/crdt/tenant-knowledge';
import type { TaskEvent } from '../../core/event-log/event';
import { patched } from '../patches';

/** Adds `keepsTeamKnowledge` to the first event of such a task. Its later runs have the field in their snapshot. */
export function markIfEarlier(event: TaskEvent): TaskEvent {
  if (event.type === 'taskStarted' && isEarlier(event.tenant)) return { ...event, keepsTeamKnowledge: true };
  if (event.type === 'taskResumed' && (isEarlier(event.snapshot.tenant) || isEarlierRow(event.snapshot)))
    return { ...event, snapshot: { ...event.snapshot, keepsTeamKnowledge: true } };
  return event;
}

function isEarlier(tenant: string | undefined): boolean {
  return tenant !== undefined && !patched('tenant-knowledge');
}
