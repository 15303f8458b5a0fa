import type { TaskEvent } from '../core/task/event';
import type { LoggedTaskEvent } from '../core/task/projection';
import { type BatchSource, readRow } from './batch/read-row';

/** Returns the events of a batch's row so far. Undefined if `id` is not a row, or if its task has the log. */
export async function rowLog(source: BatchSource, id: string): Promise<LoggedTaskEvent[] | undefined> {
  const row = await readRow(source, id);
  if (row === undefined || row.hasTask) return undefined;
  const { record } = row;
  // The stored events of a row have none for its end.
  const end: TaskEvent =
    record?.kind === 'failed' ? { type: 'taskFailed', failure: record.failure } : { type: 'taskCompleted' };
  return row.events
    .flatMap(({ at, events }) => events.map((event) => ({ at, event })))
    .concat(record === undefined ? [] : { at: row.events.at(-1)?.at ?? 0, event: end })
    .map(({ at, event }, index) => ({
      ...event,
      number: index + 1,
      time: at,
      actor: 'agent' in event && event.agent !== undefined ? event.agent : 'task',
      // The batch's history has no events of its rows.
      eventId: 0,
      runId: '',
    }));
}
