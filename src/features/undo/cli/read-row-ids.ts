/** Reads the file of `cadre undo --only`. Only the ids count, so a spreadsheet may change all other cells. */
import { CadreError } from '../../../core/errors/failures';
import { oneLine } from '../../../core/text/one-line';
import { decodeBytes } from '../../../util/files/decode-text';
import { csvRecords } from '../../batch/client/rows/csv-records';
import { fileSource, standardInput } from '../../batch/client/rows/file-source';
import { type Source, readWhole } from '../../batch/client/rows/source';
import { type TableRecord, isFilled } from '../../batch/client/rows/table-header';
import { workbookRecords } from '../../batch/client/rows/workbook-records';
import { parseEffectId } from '../core/effect-rows';

/** Matches the row of a sum, and the end of a block in Markdown. */
const FOOTER = /^(?:(?:sub|grand )?totals?|sum|```):?$/i;

/** `path` is `-` for standard input. Throws InputInvalid, InputTooLarge. */
export async function readRowIds(path: string, warn: (message: string) => void): Promise<string[]> {
  const source = path === '-' ? await standardInput({ warn }) : fileSource(path, { warn });
  const records = await readRecords(source);
  const { column, rows } = findIds(records, source.name);
  const ids = new Set<string>();
  const unnamed: number[] = [];
  for (const { line, cells } of rows) {
    const id = cleanCell(cells[column]);
    if (parseEffectId(id)) ids.add(id.toLowerCase());
    else if (id === '') unnamed.push(line);
    else if (!isHeading(id) && !FOOTER.test(id))
      throw new CadreError(
        'InputInvalid',
        `Line ${line} of ${source.name} has the unknown id ${JSON.stringify(oneLine(id, 60))}. Restore the id that --out has written, or delete the row`,
      );
  }
  if (unnamed.length > 0)
    warn(`${source.name} has rows without an id, which count as removed. The first is in line ${unnamed[0]}`);
  return [...ids];
}

async function readRecords({ name, bytes, warn }: Source): Promise<TableRecord[]> {
  // A pipe can be read only once.
  const content = Buffer.concat(await readWhole(bytes(), name, 'delete all columns but id'));
  const start = content.toString('latin1', 0, 4);
  if (start === '\xd0\xcf\x11\xe0')
    throw new CadreError(
      'InputInvalid',
      `${name} is an .xls workbook, or has a password. Save it as CSV, or as .xlsx without a password`,
    );
  const found =
    start === 'PK\x03\x04'
      ? workbookRecords({ name, bytes: () => [content], warn })
      : csvRecords({ name, bytes: () => [blankLegacyText(content)], warn() {} });
  const records: TableRecord[] = [];
  for await (const record of found) records.push(record);
  return unpack(records);
}

/** Ids are ASCII, so the encoding of the other cells does not matter. */
function blankLegacyText(content: Buffer): Buffer {
  if (decodeBytes(content).kind !== 'invalid') return content;
  return Buffer.from(content.toString('latin1').replace(/[\x80-\xff]/g, ' '), 'latin1');
}

/** A spreadsheet that expects semicolons puts each line of a file with commas into its first cell. */
function unpack(records: TableRecord[]): TableRecord[] {
  if (!records.some(({ cells }) => /^id,run,/i.test(cleanCell(cells[0])))) return records;
  return records.flatMap(({ line, cells }) => {
    // The other lines continue a text with line breaks.
    const id = /^(id|effect-[^,]*),/i.exec(cleanCell(cells[0]))?.[1];
    return id === undefined ? [] : { line, cells: [id] };
  });
}

/** Returns the column of the ids, and the rows after the header. The header may be missing or renamed. */
function findIds(records: readonly TableRecord[], name: string): { column: number; rows: TableRecord[] } {
  const isId = (cell: string): boolean => parseEffectId(cleanCell(cell)) !== undefined;
  const first = records.findIndex(({ cells }) => cells.some(isId));
  const above = first === -1 ? records : records.slice(0, first);
  const header = above.findLastIndex(({ cells }) => cells.some((cell) => isHeading(cleanCell(cell))));
  const column =
    records[header]?.cells.findIndex((cell) => isHeading(cleanCell(cell))) ??
    records[first]?.cells.findIndex(isId);
  if (column === undefined && records.some(({ cells }) => cells.some(isFilled)))
    throw new CadreError(
      'InputInvalid',
      `${name} has no column "id" with the ids of rows. Write the file with \`cadre undo --out\`, and keep that column`,
    );
  return { column: column ?? 0, rows: records.slice(header === -1 ? first : header + 1) };
}

function isHeading(cell: string): boolean {
  return cell.toLowerCase() === 'id';
}

/** Removes spaces, invisible characters, and the marks with which spreadsheets keep a text. */
function cleanCell(cell = ''): string {
  return cell
    .replace(/\p{Cf}/gu, '')
    .trim()
    .replace(/^'|^="(.*)"$/, '$1');
}
