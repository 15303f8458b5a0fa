/** Refuses a table with a typo in the name of an optional column. Each row would run with the field's default. */
import { CadreError } from '../../../core/errors/failures';
import { folded } from '../../../core/text/folded';

/** Shorter words often differ in one letter, as `date` and `data` do. */
const NAME_MINIMUM_LENGTH = 6;

/** `unused`: the columns that fill no field. `unfilled`: the fields without a column. Throws InputInvalid. */
export function refuseMisspeltColumns(
  source: string,
  unused: readonly string[],
  unfilled: readonly string[],
): void {
  for (const field of unfilled) {
    const column = unused.find((one) => isTypo(folded(one), folded(field)));
    if (column === undefined) continue;
    throw new CadreError(
      'InputInvalid',
      `The column "${column}" of ${source} fills no field, and the field "${field}" has no column. Rename the column to "${field}", or add an empty column "${field}" if they differ`,
    );
  }
}

/** Returns true if one letter is missing, added or wrong, or if two neighbours are swapped. */
function isTypo(given: string, name: string): boolean {
  if (name.length < NAME_MINIMUM_LENGTH) return false;
  const shorter = Math.min(given.length, name.length);
  let [start, end] = [0, 0];
  while (start < shorter && given[start] === name[start]) start += 1;
  while (start + end < shorter && given.at(-1 - end) === name.at(-1 - end)) end += 1;
  const written = given.slice(start, given.length - end);
  const expected = name.slice(start, name.length - end);
  // Numbered columns, such as `address1` and `address2`, are different ones.
  if (/\d/.test(written + expected)) return false;
  const isSwapped = written.length === 2 && expected === `${written[1]}${written[0]}`;
  return isSwapped || Math.max(written.length, expected.length) === 1;
}
