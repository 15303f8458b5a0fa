/**
 * The tasks of one key, in the order in which they joined. The first one holds the key.
 *
 * 1. A ticket has one place. A task that resumes another one takes over its place.
 * 2. A holder is removed only by `leave`, so a terminated one blocks. A waiting task that has ended is dropped.
 * 3. Each task receives the id of the task ahead, and again if that changes.
 */
import { isRecord } from '../../../core/json';
import {
  type QueueEntry,
  type QueueMember,
  type QueueNotice,
  QUEUE_MAXIMUM_TASKS,
} from '../../../core/task/queue';

/** Memo of a queue with the entry of its holder. */
export const HOLDER_MEMO = 'holder';

export interface Place {
  readonly entry: QueueEntry;
  /** True if the task needs no notice. */
  isTold: boolean;
  /** True if the task, or a task that it resumes, has received its turn. */
  holds: boolean;
}

export class Line {
  constructor(readonly places: Place[]) {}

  get holder(): QueueEntry | undefined {
    const [first] = this.places;
    return first?.holds ? first.entry : undefined;
  }

  join(entry: unknown): void {
    if (!isEntry(entry)) return;
    const index = this.indexOf(entry);
    const known = this.places[index];
    if (known === undefined) this.places.push({ entry, isTold: false, holds: false });
    else if (known.entry.runId !== entry.runId && !isOutdated(entry, known)) {
      this.places[index] = { entry, isTold: false, holds: known.holds };
      this.tellAgain(index + 1);
    }
  }

  leave(member: unknown): void {
    if (!isMember(member)) return;
    const known = this.places[this.indexOf(member)];
    if (known !== undefined && !isOutdated(member, known)) this.remove(known);
  }

  /** Returns up to `limit` notices that are due, and marks them as sent. Removes the tasks that do not fit. */
  takeNotices(limit: number): [Place, QueueNotice][] {
    const notices: [Place, QueueNotice][] = [];
    for (const [index, place] of this.places.entries()) {
      if (place.isTold || notices.length >= limit) continue;
      place.isTold = true;
      notices.push([place, this.noticeAt(index)]);
    }
    for (const [place, { type }] of notices) if (type === 'full') this.remove(place);
    return notices;
  }

  delivered({ entry }: Place, { type }: QueueNotice): void {
    const [first] = this.places;
    if (type === 'dequeued' && first?.entry.ticket === entry.ticket) first.holds = true;
  }

  /** Handles a notice that did not arrive, because its task has ended. */
  undelivered(place: Place): void {
    if (!place.holds) this.remove(place);
  }

  private noticeAt(index: number): QueueNotice {
    if (index >= QUEUE_MAXIMUM_TASKS) return { type: 'full' };
    const ahead = this.places[index - 1];
    return ahead === undefined ? { type: 'dequeued' } : { type: 'queued', behind: ahead.entry.id };
  }

  private remove(place: Place): void {
    const index = this.places.indexOf(place);
    if (index < 0) return;
    this.places.splice(index, 1);
    this.tellAgain(index);
  }

  private tellAgain(index: number): void {
    const place = this.places[index];
    if (place !== undefined) place.isTold = false;
  }

  private indexOf({ ticket }: QueueMember): number {
    return this.places.findIndex(({ entry }) => entry.ticket === ticket);
  }
}

/** True for a late message of a task that has been resumed. Each resume adds a suffix to the id. */
function isOutdated({ id }: QueueMember, { entry }: Place): boolean {
  return id.length < entry.id.length;
}

function isMember(value: unknown): value is QueueMember {
  return isRecord(value) && typeof value['ticket'] === 'string' && typeof value['id'] === 'string';
}

export function isEntry(value: unknown): value is QueueEntry {
  return isRecord(value) && typeof value['runId'] === 'string' && isMember(value);
}
