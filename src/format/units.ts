/** Formats times, durations and sizes, for the command line and the workbench. */

/** Formats a time in ms since 1970 in UTC: `2026-01-31T12:00:00`. Returns a dash if there is no time. */
export function stamp(time: number | undefined): string {
  return time === undefined ? '–' : new Date(time).toISOString().slice(0, 19);
}

/** Formats a duration in ms: `80 ms`, `1.4 s`, `3 min 20 s`, `2 h 5 min`. */
export function duration(milliseconds: number): string {
  if (milliseconds < 1000) return `${Math.round(milliseconds)} ms`;
  if (milliseconds < 59_950) return `${(milliseconds / 1000).toFixed(1)} s`;
  const seconds = Math.round(milliseconds / 1000);
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`;
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

const UNITS = [
  ['d', 24 * 60 * 60 * 1000],
  ['h', 60 * 60 * 1000],
  ['min', 60 * 1000],
  ['s', 1000],
] as const;

/** Formats a limit in ms as a whole number of the largest possible unit: `2 d`, `90 min`, `1500 ms`. */
export function limit(milliseconds: number): string {
  const [name, unit] = UNITS.find(([, length]) => milliseconds >= length && milliseconds % length === 0) ?? [
    'ms',
    1,
  ];
  return `${milliseconds / unit} ${name}`;
}

/** Formats a size in bytes. */
export function size(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  return bytes < 1024 * 1024 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 1024 / 1024).toFixed(1)} MiB`;
}
