import { CadreError, isCadreError } from '../../../../core/errors/failures';
import { firstFew } from '../../../../util/first-few';
import { officeParts } from '../../../../util/files/office/office-parts';
import { type Sheet, cellText, readSheets } from '../../../../util/files/office/read-sheets';
import { type Source, readWhole, reasonOf } from './source';
import { type TableRecord, isFilled } from './table-header';
import { findMergedRows } from './merged-cells';
import { refuseMisreadCells } from './refuse-misread-cells';

/** Reads the first visible sheet of an XLSX file that is not empty. */
export async function* workbookRecords(source: Source): AsyncGenerator<TableRecord> {
  const sheet = await firstSheet(source).catch((cause: unknown) => {
    if (isCadreError(cause)) throw cause;
    const message = `Cannot read ${source.name} as a workbook (${reasonOf(cause)}): save it as .xlsx without a password, or as CSV`;
    throw new CadreError('InputInvalid', message, { cause });
  });
  if (sheet === undefined) return;
  const merged = findMergedRows(sheet);
  for (const [index, values] of sheet.data.entries()) {
    const line = index + 1;
    const cells = values.map(cellText);
    const numbers = values.flatMap((value, column) => (typeof value === 'number' ? [column] : []));
    if (cells.some(isFilled)) yield { line, cells, numbers, mergedRange: merged.get(line) };
  }
}

async function firstSheet({ name, bytes, warn }: Source): Promise<Sheet | undefined> {
  const parts = officeParts(Buffer.concat(await readWhole(bytes(), name, 'save it as CSV')), name);
  const sheets = await readSheets(parts, name, () => undefined);
  const first = sheets.find(({ data, isHidden }) => data.length > 0 && !isHidden);
  const xml = first?.xml ?? '';
  refuseMisreadCells(name, xml, parts.get('xl/styles.xml') ?? '');
  if (/<(?:\w+:)?mergeCell\s/.test(xml))
    warn(`${name} has merged cells; only the first cell of each has the value`);
  const others = sheets
    .filter((one) => one !== first && one.data.length > 0)
    .map(({ sheet }) => `"${sheet}"`);
  if (others.length > 0) warn(`Only the first visible sheet of ${name} is read, not ${firstFew(others)}`);
  return first;
}
