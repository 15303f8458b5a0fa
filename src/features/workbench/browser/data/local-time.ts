import { formatLocalTime } from '../../../../core/time/time-range';

/** Formats a time in the browser's zone, and names that zone. A selection accepts it. Its spaces do not break a line. */
export function localTime(time: number, timeStyle: 'short' | 'medium' = 'medium'): string {
  return formatLocalTime(time, timeStyle === 'short' ? 'minutes' : 'seconds').replaceAll(' ', '\u00a0');
}
