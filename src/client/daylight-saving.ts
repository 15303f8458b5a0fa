/** Finds the starts of a cron expression that a change of the clocks skips or repeats. */
import { listValues, matchesField, splitFields, startsAtMostDaily } from '../core/time/cron';

export interface AffectedStart {
  readonly kind: 'skipped' | 'repeated';
  /** Local date and time, such as `2028-03-12 02:00`. */
  readonly time: string;
}

/** Local times between which the clocks jump, as if they were times in UTC. */
interface ClockChange {
  readonly before: number;
  readonly after: number;
}

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const DAYS_AHEAD = 366;
/** Each date falls on each weekday within this time. */
const DAYS_OF_CYCLE = 12 * 366;
const MONTHS = ['', 'jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];

/** Returns the first affected start of each change in the year after `now`. Hourly schedules lose no day, so they have none. */
export function listAffectedStarts(cron: string, timeZone: string, now: number): AffectedStart[] {
  return findAffectedStarts(splitFields(cron), listClockChanges(timeZone, now, DAYS_AHEAD));
}

/**
 * Returns the affected starts of an expression with at most one start per day, and the next hour at which none is
 * affected. Returns undefined for all other expressions.
 */
export function findUnsafeHour(
  cron: string,
  timeZone: string,
  now: number,
): { readonly starts: AffectedStart[]; readonly safeHour: number | undefined } | undefined {
  const fields = splitFields(cron);
  const [hour] = listValues(fields[1] ?? '', 24);
  if (hour === undefined || !startsAtMostDaily(cron)) return undefined;
  const changes = listClockChanges(timeZone, now, DAYS_OF_CYCLE);
  const starts = findAffectedStarts(fields, changes);
  if (starts.length === 0) return undefined;
  const laterHours = Array.from({ length: 23 }, (_, index) => (hour + index + 1) % 24);
  const isSafe = (one: number): boolean =>
    findAffectedStarts(fields.with(1, String(one)), changes).length === 0;
  return { starts, safeHour: laterHours.find(isSafe) };
}

function findAffectedStarts(fields: readonly string[], changes: readonly ClockChange[]): AffectedStart[] {
  const [minute = '', hour = '', day = '', month = '', weekday, year = '*'] = fields;
  if (weekday === undefined) return [];
  if (listValues(hour, 24).length === 24) return [];
  const matches = (local: Date): boolean =>
    matchesField(minute, local.getUTCMinutes(), 0) &&
    matchesField(hour, local.getUTCHours(), 0) &&
    matchesField(day, local.getUTCDate(), 1) &&
    matchesField(month, local.getUTCMonth() + 1, 1, MONTHS) &&
    matchesField(year, local.getUTCFullYear(), 2000) &&
    (matchesField(weekday, local.getUTCDay(), 0, WEEKDAYS) ||
      (local.getUTCDay() === 0 && /(^|[,-])7(,|$)/.test(weekday)));
  return changes.flatMap(({ before, after }): AffectedStart[] => {
    const first = Math.min(before, after);
    const length = Math.abs(after - before) / MINUTE;
    const start = Array.from({ length }, (_, index) => new Date(first + index * MINUTE)).find(matches);
    if (start === undefined) return [];
    const time = start.toISOString().slice(0, 16).replace('T', ' ');
    return [{ kind: after > before ? 'skipped' : 'repeated', time }];
  });
}

function listClockChanges(timeZone: string, now: number, days: number): ClockChange[] {
  const changes: ClockChange[] = [];
  let time = toZonedTime(now, timeZone);
  while (time !== undefined) {
    const next = time.getTimeZoneTransition('next');
    if (next === null || next.epochMilliseconds > now + days * DAY) break;
    const at = next.epochMilliseconds;
    changes.push({ before: at + time.offsetNanoseconds / 1e6, after: at + next.offsetNanoseconds / 1e6 });
    time = next;
  }
  return changes;
}

function toZonedTime(time: number, timeZone: string): Temporal.ZonedDateTime | undefined {
  const instant = Temporal.Instant.fromEpochMilliseconds(time);
  try {
    return instant.toZonedDateTimeISO(timeZone);
  } catch {
    // An edit with the Temporal server's own tools can set a zone that this runtime does not know.
    return undefined;
  }
}
