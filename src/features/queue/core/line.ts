/**
 * The tasks of one key, in the order of their starts. The first one holds the key.
 *
 * 1. A ticket has one place. A task that resumes another one takes over its place.
 * 2. A holder is removed only by `leave`, and no task moves ahead of it. A waiting task that has ended is dropped.
 * 3. Each task receives the id of the task ahead, and again if that changes.
 * 4. A task that joins late gets its turn after a delay, because older tasks may still be on their way.
 */
import { isRecord } from '../../../core/values/json';
import {
  type QueueEntry,
  type QueueMember,
  type QueueNotice,
  QUEUE_MAXIMUM_TASKS,
} from '../../../core/task/queue';

/** Memo of a queue with the entry of its holder. */
export const HOLDER_MEMO = 'holder';

/** A task is late if it joins more than this many ms after its start. */
const LATE_AFTER = 500;
/** A late task waits for twice its lateness, up to this many ms. */
const DELAY_MAXIMUM = 10_000;

export interface Place {
  readonly entry: QueueEntry;
  /** True if the task needs no notice. */
  isTold: boolean;
  /** True if the task, or a task that it resumes, has received its turn. */
  holds: boolean;
  /** Earliest time of a late task's turn, in ms since 1970. */
  readonly notBefore?: number;
}

export class Line {
  /** `sorts`: false for a run of an earlier release, which keeps the order of the joins. */
  constructor(
    readonly places: Place[],
    private readonly sorts = true,
  ) {}

  get holder(): QueueEntry | undefined {
    const [first] = this.places;
    return first?.holds ? first.entry : undefined;
  }

  join(entry: unknown, now: number): void {
    if (!isEntry(entry)) return;
    const index = this.indexOf(entry);
    const known = this.places[index];
    if (known === undefined) this.insert(entry, now);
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

  /** Returns the time in ms for which the first task still waits for older ones. */
  delayAt(now: number): number {
    return Math.max(0, (this.places[0]?.notBefore ?? 0) - now);
  }

  hasNotices(now: number): boolean {
    return this.places.some((place) => this.isDue(place, now));
  }

  /** Returns up to `limit` notices that are due, and marks them as sent. Removes the tasks that do not fit. */
  takeNotices(limit: number, now: number): [Place, QueueNotice][] {
    const notices: [Place, QueueNotice][] = [];
    for (const [index, place] of this.places.entries()) {
      if (!this.isDue(place, now) || notices.length >= limit) continue;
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

  private insert(entry: QueueEntry, now: number): void {
    const place = { entry, isTold: false, holds: false };
    const { startedAt } = entry;
    // A task that a full queue has accepted keeps its place.
    if (!this.sorts || startedAt === undefined || this.places.length >= QUEUE_MAXIMUM_TASKS) {
      this.places.push(place);
      return;
    }
    const staysAhead = (other: Place, at: number): boolean =>
      (at === 0 && (other.holds || other.isTold)) || (other.entry.startedAt ?? 0) <= startedAt;
    const index = this.places.findLastIndex(staysAhead) + 1;
    const lateness = now - startedAt;
    const delay = lateness > LATE_AFTER && { notBefore: now + Math.min(2 * lateness, DELAY_MAXIMUM) };
    this.places.splice(index, 0, { ...place, ...delay });
    this.tellAgain(index + 1);
  }

  private isDue(place: Place, now: number): boolean {
    return !place.isTold && (place !== this.places[0] || this.delayAt(now) === 0);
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
