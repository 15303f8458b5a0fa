/** Formats times and ranges with their zone, in a form that `parseWhen` reads back. */
import { utc } from '../text/details-text';
import { assumesUtc } from './when';

/** The ends of a range, in ms since 1970 or in ISO 8601. */
export interface TimeRange {
  readonly since?: number | string | undefined;
  readonly until?: number | string | undefined;
}

/** Formats a time in the local zone, such as `2026-11-21 15:00:07 UTC-5`. */
export function formatLocalTime(time: number, precision: 'minutes' | 'seconds' = 'seconds'): string {
  const offset = readOffset(time);
  const local = new Date(time + offset * 60_000).toISOString().replace('T', ' ');
  return `${local.slice(0, precision === 'minutes' ? 16 : 19)} ${formatZone(offset)}`;
}

/**
 * Returns a line with the range in UTC and in local time, and a warning for each end in `typed` that was read
 * as UTC although the local zone is another one. Returns no line if the range has no end.
 */
export function formatRange({ since, until }: TimeRange, typed: TimeRange = {}): string[] {
  if (since === undefined && until === undefined) return [];
  const warnings = (['since', 'until'] as const).flatMap((end) => {
    const text = typed[end];
    const offset = readOffset({ since, until }[end] ?? 0);
    if (typeof text !== 'string' || offset === 0 || !assumesUtc(text, Date.now())) return [];
    return [`"${text}" has no zone, so it is read as UTC. For your local time, add ${formatZone(offset)}.`];
  });
  const ends = [
    since !== undefined && `from ${formatEnd(since)}`,
    until !== undefined && `until ${formatEnd(until)}`,
  ];
  return [`Range: ${ends.filter(Boolean).join(' ')}`, ...warnings];
}

/** Returns the ends that a range has, in ISO 8601. */
export function toIsoRange({ since, until }: TimeRange): { since?: string; until?: string } {
  return {
    ...(since !== undefined && { since: new Date(since).toISOString() }),
    ...(until !== undefined && { until: new Date(until).toISOString() }),
  };
}

/** Formats a time in UTC, and also in local time if that differs. */
function formatEnd(end: number | string): string {
  const time = new Date(end).getTime();
  return readOffset(time) === 0 ? utc(time) : `${utc(time)} (${formatLocalTime(time)})`;
}

/** Returns the minutes that the local zone is ahead of UTC at that time. */
function readOffset(time: number | string): number {
  return -Math.round(new Date(time).getTimezoneOffset());
}

function formatZone(offset: number): string {
  if (offset === 0) return 'UTC';
  const minutes = Math.abs(offset) % 60;
  const hours = `UTC${offset < 0 ? '-' : '+'}${Math.floor(Math.abs(offset) / 60)}`;
  return minutes === 0 ? hours : `${hours}:${String(minutes).padStart(2, '0')}`;
}
