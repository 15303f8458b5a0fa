import { type CadreError, inputInvalid } from '../../core/errors/failures';
import { digest } from '../../util/digest';
import { fnvHash } from '../../core/values/fnv-hash';

/** The place of a part. An event of the log or a line of the stream has produced it, possibly with other parts. */
export interface Cursor {
  /** Time of the task's first event. It distinguishes two tasks with the same id. */
  readonly startedAt: number;
  /** Numbers of events and lines up to the one that produced the part. */
  readonly events: number;
  readonly lines: number;
  /** Checksum of these lines. It shows whether the store still has them. */
  readonly checksum: number;
  readonly source: 'event' | 'line';
  /** Number of later parts from the same event or line. */
  readonly remaining: number;
  /** Number of events that the reader had seen when its lines were lost and it started again. Otherwise 0. */
  readonly seen: number;
}

const LENGTH_MAXIMUM = 100;

export function formatCursor(task: string, cursor: Cursor): string {
  const { startedAt, events, lines, checksum, source, remaining, seen } = cursor;
  const numbers = [startedAt, events, lines, checksum, source === 'event' ? 0 : 1, remaining, seen];
  const body = numbers.map((number) => Math.trunc(number).toString(36)).join('-');
  return `${body}-${digest(`${task}\n${body}`, 8)}`;
}

/** Throws InputInvalid. */
export function parseCursor(task: string, text: unknown): Cursor {
  if (typeof text !== 'string' || text.length > LENGTH_MAXIMUM) throw invalidCursor(task, text);
  const numbers = text.split('-').map((digits) => Number.parseInt(digits, 36));
  const [startedAt = 0, events = 0, lines = 0, checksum = 0, source = 0, remaining = 0, seen = 0] = numbers;
  const cursor: Cursor = {
    startedAt,
    events,
    lines,
    checksum,
    source: source ? 'line' : 'event',
    remaining,
    seen,
  };
  if (formatCursor(task, cursor) !== text) throw invalidCursor(task, text);
  return cursor;
}

export function invalidCursor(task: string, given: unknown): CadreError {
  return inputInvalid('`from`', `the cursor of a part of the task "${task}"`, given);
}

/** Continues a checksum (FNV-1a) with `line`. */
export function addToChecksum(checksum: number, line: string): number {
  return fnvHash(line, checksum);
}
