import type { TaskEvent } from '../../../core/event-log/event';
import type { LoggedTaskEvent } from '../../../core/event-log/projection';
import { type FoundRow, readRow } from './read-row';
import type { TaskSource } from '../../../client/task/task-source';
import { TaskFold } from '../../../core/event-log/fold';
import { NoteTracker } from '../../../core/event-log/note-tracker';

/** Returns the events of a batch's row so far. Undefined if `id` is not a row, or if its task has the log. */
export async function rowLog(source: TaskSource, id: string): Promise<LoggedTaskEvent[] | undefined> {
  const row = await readRow(source, id);
  return row === undefined || row.hasTask ? undefined : eventsOf(row);
}

/** Returns the events of a row before it became a task. Empty if `id` is not such a row. */
export async function logBeforeTask(source: TaskSource, id: string): Promise<LoggedTaskEvent[]> {
  const row = await readRow(source, id);
  if (!row?.hasTask) return [];
  const events = eventsOf({ ...row, record: undefined });
  // A row that has ended in its task has a last event with the state of that task.
  return events.at(-1)?.type === 'taskResumed' ? events.slice(0, -1) : events;
}

function eventsOf(row: FoundRow): LoggedTaskEvent[] {
  const { record } = row;
  // The stored events of a row have none for its end.
  const end: TaskEvent =
    record?.kind === 'failed' ? { type: 'taskFailed', failure: record.failure } : { type: 'taskCompleted' };
  const log = row.events
    .flatMap(({ at, events }) => events.map((event) => ({ at, event })))
    .concat(record === undefined ? [] : { at: row.events.at(-1)?.at ?? 0, event: end })
    .map(
      ({ at, event }, index): LoggedTaskEvent => ({
        ...event,
        number: index + 1,
        time: at,
        actor: findActor(event),
        // The batch's history has no events of its rows.
        eventId: 0,
        runId: '',
      }),
    );
  return row.run.state.board === undefined ? log : addNoteChanges(log);
}

function findActor(event: TaskEvent): string {
  if (event.type === 'notePosted') return event.note.agent;
  return 'agent' in event && event.agent !== undefined ? event.agent : 'task';
}

function addNoteChanges(events: readonly LoggedTaskEvent[]): LoggedTaskEvent[] {
  const fold = new TaskFold();
  const notes = new NoteTracker();
  return events.map((event) => {
    fold.next(event);
    return { ...event, ...notes.next(fold.passing) };
  });
}
