/** Orders the journals of 0.1.0+2. Two workers could record the same step, and the start of a row came after its steps. */
import type { RowEvents } from '../batch';

type Entry = Pick<RowEvents, 'events'> & { readonly version?: number };

/** Appends `entry` to the entries of its row. Drops a repeated entry of that release, and puts a late start first. */
export function insertInOrder<One extends Entry>(own: One[], entry: One): void {
  if (entry.version === undefined && own.some((one) => subjectOf(one) === subjectOf(entry))) return;
  const isLate = isStart(entry) && !own.some(isStart);
  own.splice(isLate ? 0 : own.length, 0, entry);
}

function isStart({ events }: Entry): boolean {
  return events[0]?.type === 'taskStarted';
}

function subjectOf({ events: [first] }: Entry): string | undefined {
  return first?.type === 'stepScheduled' ? `step ${first.step}` : first?.type;
}
