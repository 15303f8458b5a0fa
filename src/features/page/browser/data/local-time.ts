/** Formats a time in ms since 1970 in the browser's language and time zone. */
export function localTime(time: number): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
}
