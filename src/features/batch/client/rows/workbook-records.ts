import { CadreError, inputInvalid, isCadreError } from '../../../../core/errors/failures';
import { folded } from '../../../../core/text/folded';
import { firstFew } from '../../../../util/first-few';
import { officeParts } from '../../../../util/files/office/office-parts';
import { type Sheet, cellText, readSheets } from '../../../../util/files/office/read-sheets';
import { type Source, readWhole, reasonOf } from './source';
import { SAMPLE_RECORDS, type TableRecord, headerIndex, isFilled } from './table-header';
import { findMergedRows } from './merged-cells';
import { refuseMisreadCells } from './refuse-misread-cells';

/** Reads the selected sheet of an XLSX file. Default: the first visible one that is not empty. */
export async function* workbookRecords(source: Source): AsyncGenerator<TableRecord> {
  const sheet = await selectSheet(source).catch((cause: unknown) => {
    if (isCadreError(cause)) throw cause;
    const message = `Cannot read ${source.name} as a workbook (${reasonOf(cause)}): save it as .xlsx without a password, or as CSV`;
    throw new CadreError('InputInvalid', message, { cause });
  });
  if (sheet !== undefined) yield* listRecords(sheet);
}

function* listRecords(sheet: Sheet): Generator<TableRecord> {
  const merged = findMergedRows(sheet);
  for (const [index, values] of sheet.data.entries()) {
    const line = index + 1;
    const cells = values.map(cellText);
    const numbers = values.flatMap((value, column) => (typeof value === 'number' ? [column] : []));
    if (cells.some(isFilled)) yield { line, cells, numbers, mergedRange: merged.get(line) };
  }
}

async function selectSheet({ name, bytes, warn, sheet: wanted }: Source): Promise<Sheet | undefined> {
  const parts = officeParts(Buffer.concat(await readWhole(bytes(), name, 'save it as CSV')), name);
  const sheets = await readSheets(parts, name, () => undefined);
  const selected = sheets.find(({ sheet, data, isHidden }) =>
    wanted === undefined ? data.length > 0 && !isHidden : sheet === wanted,
  );
  if (selected === undefined) {
    if (wanted === undefined) return undefined;
    const names = sheets.map(({ sheet }) => `"${sheet}"`).join(', ');
    throw inputInvalid('--sheet (`sheet` in code)', `a sheet of ${name} (${names})`, wanted);
  }
  const others = wanted === undefined ? sheets.filter((one) => one !== selected && one.data.length > 0) : [];
  refuseContinuedTable(name, selected, others);
  refuseMisreadCells(name, selected.xml, parts.get('xl/styles.xml') ?? '');
  if (/<(?:\w+:)?mergeCell\s/.test(selected.xml))
    warn(`${name} has merged cells; only the first cell of each has the value`);
  if (others.length > 0)
    warn(
      `Only the first visible sheet of ${name} is read, not ${formatNames(others)}. --sheet selects another one`,
    );
  return selected;
}

/** Another visible sheet with the same header has rows too, which would be lost. */
function refuseContinuedTable(name: string, first: Sheet, others: readonly Sheet[]): void {
  const { header } = readStart(first);
  const same = others.filter((sheet) => {
    const start = readStart(sheet);
    return !sheet.isHidden && start.hasRows && start.header === header;
  });
  if (same.length === 0) return;
  throw new CadreError(
    'InputInvalid',
    `The sheets ${formatNames([first, ...same])} of ${name} have the same header, but a batch reads one sheet: run each with --sheet NAME (\`sheet\` in code), or move all rows to one sheet`,
  );
}

/** `header`: the folded names of the columns, in alphabetical order. */
function readStart(sheet: Sheet): { readonly header: string; readonly hasRows: boolean } {
  const sample: TableRecord[] = [];
  for (const record of listRecords(sheet)) if (sample.push(record) === SAMPLE_RECORDS) break;
  const [header, row] = sample.slice(headerIndex(sample));
  return {
    header: (header?.cells ?? []).filter(isFilled).map(folded).sort().join('\n'),
    hasRows: row !== undefined,
  };
}

function formatNames(sheets: readonly Sheet[]): string {
  return firstFew(sheets.map(({ sheet }) => `"${sheet}"`));
}
