/** A point in a task's log and the state at that point. */
import type { LoggedTaskEvent } from './projection';
import { TaskFold } from './fold';
import type { TaskState } from './state';
import { type TaskNote, listNotes } from './task-notes';
import { omitUndefined } from '../values/omit-undefined';

/**
 * A point in a log: after the event with this number, after all events up to this time (ms since 1970), or
 * after the last event.
 */
export type Point = { readonly number: number } | { readonly time: number } | 'last';

/** The state of a task at a point in its log. */
export interface TaskMoment {
  /** Number and time of the last event up to the point. 0 and undefined if there is none. */
  readonly number: number;
  readonly time: number | undefined;
  readonly state: TaskState;
  /** The notes of the task's board in the order of their arrival, including withdrawn ones. Absent if there are none. */
  readonly notes?: readonly TaskNote[];
}

/** Returns true if the event is after `point`. All later events are then also after it. */
export function isAfter({ number, time }: Pick<LoggedTaskEvent, 'number' | 'time'>, point: Point): boolean {
  if (point === 'last') return false;
  return 'number' in point ? number > point.number : time > point.time;
}

/**
 * Returns the state at `point`. `events` must be in order. Reading stops at the first event after the point.
 */
export async function momentAt(events: AsyncIterable<LoggedTaskEvent>, point: Point): Promise<TaskMoment> {
  const fold = new TaskFold();
  let last: LoggedTaskEvent | undefined;
  for await (const event of events) {
    if (isAfter(event, point)) break;
    fold.next(event);
    last = event;
  }
  const { state } = fold;
  return {
    number: last?.number ?? 0,
    time: last?.time,
    state,
    ...omitUndefined({ notes: listNotes(state) }),
  };
}
