/** Turns the times and durations of a sheet into texts. The library would read them as dates. */
import { type NumberFormat, readAttribute } from './sheet-xml';

/** Ids of the built-in formats without a date. */
const TIME_FORMATS = new Set([18, 19, 20, 21, 45, 47]);
const DURATION_FORMAT = 46;
/** A larger number of days in the format of a time is a date whose day is not shown. */
const TIME_MAXIMUM_DAYS = 366;
const VALUE = /(<(?:\w+:)?v>)([^<]+)/;

/** Returns the XML of a sheet with texts such as `37:30:00` in these cells. `formats`: those of the cell styles. */
export function formatTimeCells(sheet: string, formats: readonly NumberFormat[]): string {
  const maximums = formats.map(findMaximumDays);
  if (maximums.every((days) => days === 0)) return sheet;
  const cells = sheet.split(/(?=<(?:\w+:)?c\s)/).map((cell) => {
    const attributes = cell.slice(1);
    const maximum = maximums[Number(readAttribute(attributes, 's') ?? 0)] ?? 0;
    const isNumber = /^<(?:\w+:)?c\s/.test(cell) && (readAttribute(attributes, 't') ?? 'n') === 'n';
    const days = isNumber ? Number(VALUE.exec(cell)?.[2]) : Number.NaN;
    if (!(Math.abs(days) < maximum)) return cell;
    return cell
      .replace(/\st="n"/, '')
      .replace(/\s/, ' t="str" ')
      .replace(VALUE, (_, tag: string) => tag + formatDays(days));
  });
  return cells.join('');
}

/** Returns the number of days below which a value with this format is a time. 0 for other formats. */
function findMaximumDays({ id, code }: NumberFormat): number {
  if (code === '') return id === DURATION_FORMAT ? Infinity : TIME_FORMATS.has(id) ? TIME_MAXIMUM_DAYS : 0;
  const tokens = code.replaceAll(/&quot;.*?&quot;|[\\_*]./g, '').toLowerCase();
  if (/\[(?:h+|m+|s+)\]/.test(tokens)) return Infinity;
  const letters = tokens.replaceAll(/\[[^[\]]*\]|am\/pm|a\/p/g, '');
  return /[hs]/.test(letters) && !/[^hms\P{L}]/u.test(letters) ? TIME_MAXIMUM_DAYS : 0;
}

function formatDays(days: number): string {
  const seconds = Math.round(Math.abs(days) * 86_400);
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return (days < 0 ? '-' : '') + parts.map((part) => String(part).padStart(2, '0')).join(':');
}
