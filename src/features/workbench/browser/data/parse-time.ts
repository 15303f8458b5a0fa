/**
 * Finds texts that would block the page while their Markdown is parsed. The time of the parser grows with the square of the number
 * of delimiters in a paragraph, and with the square of the number of lists and quotes. Deep nesting exhausts the stack.
 */

const LENGTH_MAXIMUM = 50_000;
const DEPTH_MAXIMUM = 16;
/** Sum of the squares. At the maximum, parsing takes about 200 ms. */
const COST_MAXIMUM = 2_000_000;

/** The beginning of a line in lists and quotes. */
const CONTAINERS = /^(?:[ \t]*(?:[>*+-]|\d{1,9}[.)]))+/gm;
const DELIMITERS = /[*_~[\]]/g;

export function isQuickToParse(text: string): boolean {
  if (text.length > LENGTH_MAXIMUM) return false;
  const depths = (text.match(CONTAINERS) ?? []).map((start) => start.replace(/[\s\d]/g, '').length);
  if (depths.some((depth) => depth > DEPTH_MAXIMUM)) return false;
  const containers = depths.reduce((sum, depth) => sum + depth, 0);
  const delimiters = text.split(/\n[ \t]*\n/).map((paragraph) => paragraph.match(DELIMITERS)?.length ?? 0);
  return [containers, ...delimiters].reduce((sum, count) => sum + count * count, 0) <= COST_MAXIMUM;
}
