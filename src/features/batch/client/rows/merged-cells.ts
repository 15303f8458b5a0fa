/** Finds the rows of a sheet that show the value of a merged cell above them, but do not store it. */
import { type Sheet, cellText } from '../../../../util/files/office/read-sheets';
import { isFilled } from './table-header';

const MERGED_RANGE = /<(?:\w+:)?mergeCell\s[^<>]*ref="(([A-Z]+)(\d+):[A-Z]+(\d+))"/g;

/** Returns the merged range, such as `B5:B6`, by the number of each such row. */
export function findMergedRows({ xml, data }: Sheet): Map<number, string> {
  const ranges = new Map<number, string>();
  for (const [, range = '', letters = '', first, last] of xml.matchAll(MERGED_RANGE)) {
    const column = parseColumn(letters);
    const readCell = (line: number): string => cellText(data[line - 1]?.[column] ?? null);
    const shown = readCell(Number(first));
    if (!isFilled(shown)) continue;
    for (let line = Number(first) + 1; line <= Math.min(Number(last), data.length); line += 1)
      if (readCell(line) !== shown) ranges.set(line, range);
  }
  return ranges;
}

/** Returns 0 for `A`, and 26 for `AA`. */
function parseColumn(letters: string): number {
  return letters.split('').reduce((number, letter) => number * 26 + Number.parseInt(letter, 36) - 9, 0) - 1;
}
