/** Refuses a sheet whose stored values are not those that a spreadsheet program shows. */
import { CadreError } from '../../../../core/errors/failures';
import { listUncalculated } from '../../../../util/files/office/read-sheets';
import { listNumberFormats, readAttribute, splitElements } from '../../../../util/files/office/sheet-xml';
import { firstFew } from '../../../../util/first-few';

/** `sheet` and `styles` are XML parts of the workbook `name`. Throws InputInvalid. */
export function refuseMisreadCells(name: string, sheet: string, styles: string): void {
  const refuse = (problem: string, places: readonly string[], advice: string): void => {
    if (places.length > 0)
      throw new CadreError('InputInvalid', `${name} has ${problem} (${firstFew(places)}): ${advice}`);
  };
  refuse(
    'hidden or filtered rows',
    listHiddenRows(sheet),
    'show them if they should run, or copy the visible rows to a new file',
  );
  refuse('formulas without a value', listUncalculated(sheet), 'open and save it in a spreadsheet program');
  refuse(
    'numbers whose leading zeros are only a format',
    listPaddedNumbers(sheet, styles),
    'store them as texts, or save the sheet as CSV',
  );
}

/** Returns the numbers of the hidden rows that have a value. */
function listHiddenRows(sheet: string): string[] {
  return splitElements(sheet, 'row').flatMap((row) => {
    const isHidden = /^(1|true)$/.test(readAttribute(row, 'hidden') ?? '');
    return isHidden && /<(?:\w+:)?(?:v|t)(?:\s[^<>]*)?>[^<]/.test(row)
      ? [readAttribute(row, 'r') ?? '?']
      : [];
  });
}

/** Returns the cells whose format shows more digits than their number has, such as 01234 for 1234. */
function listPaddedNumbers(sheet: string, styles: string): string[] {
  const digitsByStyle = listNumberFormats(styles).map(({ code }) =>
    /^00[-\\ 0]*$/.test(code) ? code.replaceAll(/[^0]/g, '').length : 0,
  );
  if (digitsByStyle.every((digits) => digits === 0)) return [];
  return splitElements(sheet, 'c').flatMap((cell) => {
    const isNumber = (readAttribute(cell, 't') ?? 'n') === 'n';
    const number = isNumber ? /<(?:\w+:)?v>(\d+)</.exec(cell)?.[1] : undefined;
    const digits = digitsByStyle[Number(readAttribute(cell, 's') ?? 0)] ?? 0;
    return number !== undefined && number.length < digits ? [readAttribute(cell, 'r') ?? '?'] : [];
  });
}
