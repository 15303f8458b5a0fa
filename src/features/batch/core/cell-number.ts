import { type ReadNumber, readNumber } from '../../../core/text/typed-number';

/** Reads the number in a cell. Accounting programs write negative numbers as `(12.50)` or `12.50-`. */
export function readCellNumber(text: string): ReadNumber | undefined {
  return readNumber(text.replace(/^\((.+)\)$|^(.+)-$/, '-$1$2'));
}
