/** Finds a typo in the name of an optional field. The row would run with the field's default. */
import { folded } from '../../../core/text/folded';

/** Shorter words often differ in one letter, as `date` and `data` do. */
const NAME_MINIMUM_LENGTH = 6;

/** `unused`: the names that fill no field. `unfilled`: the fields without a value. */
export function findMisspeltName(
  unused: readonly string[],
  unfilled: readonly string[],
): { readonly name: string; readonly field: string } | undefined {
  for (const field of unfilled) {
    const name = unused.find((one) => folded(one) === folded(field) || isTypo(folded(one), folded(field)));
    if (name !== undefined) return { name, field };
  }
  return undefined;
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
