/** Versions up to 0.3.0 gave `toModelOutput` the JSON text of a `Date`. Today a template prints the date itself. */
import { mapTexts } from './earlier-texts';

const PRINTED = /\b(?:\w{3} ){2}\d\d \d{4} \d\d:\d\d:\d\d GMT[+-]\d{4} \([^)\n]+\)/g;
const MILLISECONDS = /(?<=\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.\d{3}(?=Z)/g;

export function hasPrintedDate(body: unknown): boolean {
  return JSON.stringify(body ?? null).search(PRINTED) >= 0;
}

/** Returns `body` with all dates as JSON texts in whole seconds. Use it only for comparisons. */
export function normalizeDates(body: unknown): unknown {
  return mapTexts(body ?? null, (text) =>
    text.replace(PRINTED, (printed) => new Date(printed).toJSON() ?? printed).replace(MILLISECONDS, ''),
  );
}
