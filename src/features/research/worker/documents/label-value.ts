import { isStopWord } from '../text/stop-words';

const LINE_MAXIMUM_LENGTH = 60;
const LABEL = String.raw`[\p{Lu}\p{Lo}][^\s:：]*(?: [^\s:：]+){0,3}`;
const CURRENCY = String.raw`(?:\p{Sc}|EUR|USD|GBP|CHF)`;
const NUMBER = String.raw`-?\d(?:[\d,.']*\d)?`;
const AMOUNT = new RegExp(
  String.raw`^(${LABEL}):? (?:${NUMBER}[.,]\d\d|${CURRENCY} ?${NUMBER}|${NUMBER} ?${CURRENCY})$`,
  'u',
);
const FIELD = new RegExp(String.raw`^${LABEL}(?: ?: |：)(.*[\p{L}\p{M}\p{N}\p{Sc}%)])$`, 'u');
const NUMBERED = /\b(?:version|release|chapter|section|article|figure|table)$/i;

/** Returns true for a label with an amount of money, such as `TOTAL 105.00`. */
export function isAmountLine(line: string): boolean {
  return matches(AMOUNT, line);
}

/** Returns true for a label with an amount, or with any value after a colon: `Due: 11 June`. */
export function isLabelValue(line: string): boolean {
  return isAmountLine(line) || matches(FIELD, line);
}

/** Returns true if a line is a label with its value, and not part of a wrapped sentence. */
export function isFormLine(line: string, previous = '', next = ''): boolean {
  if (/^\p{Ll}/u.test(next)) return false;
  return isAmountLine(line) || (isLabelValue(line) && (isLabelValue(previous) || isLabelValue(next)));
}

function matches(pattern: RegExp, line: string): boolean {
  const words = line.length > LINE_MAXIMUM_LENGTH ? undefined : pattern.exec(line)?.[1];
  if (words === undefined || NUMBERED.test(words)) return false;
  return !words.includes(' ') || !isStopWord(words.slice(words.lastIndexOf(' ') + 1));
}
