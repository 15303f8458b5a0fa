/** Formats a time in ms since 1970 in the browser's language and time zone. Its spaces do not break a line. */
export function localTime(time: number, timeStyle: 'short' | 'medium' = 'medium'): string {
  return new Date(time)
    .toLocaleString(undefined, { dateStyle: 'medium', timeStyle })
    .replaceAll(' ', '\u00a0');
}
