/** Converts uploaded workbooks and Word documents to text for a model. */
import { CadreError, isCadreError } from '../../../core/errors/failures';
import { readDocxText } from './docx-text';
import { findOfficeFormat, officeParts } from './office-parts';
import { cellText, readSheets } from './read-sheets';

/** These limits are lower than those of batch files, because a worker converts in its main thread. */
const UNPACKED_MAXIMUM_MEGABYTES = 8;
const TEXT_MAXIMUM_LENGTH = 8_000_000;
const CELLS_MAXIMUM = 5_000_000;
/** Messages can reach the log, so they do not have the file's name. */
const NAME = 'The document';

/** Returns undefined for other formats. Throws InputInvalid and InputTooLarge. */
export async function readOfficeText(content: Buffer): Promise<string | undefined> {
  const format = findOfficeFormat(content);
  if (format === undefined) return undefined;
  try {
    const parts = officeParts(content, NAME, UNPACKED_MAXIMUM_MEGABYTES);
    const text = await (format === '.docx' ? readDocxText(content, NAME) : formatWorkbook(parts));
    return text.trim() || '[The document has no text.]';
  } catch (cause) {
    if (isCadreError(cause)) throw cause;
    throw new CadreError('InputInvalid', `${NAME} is damaged: save it again`, { cause });
  }
}

/** Returns each visible sheet as CSV. */
async function formatWorkbook(parts: ReadonlyMap<string, string>): Promise<string> {
  if ([...parts.values()].reduce((sum, xml) => sum + countCells(xml), 0) > CELLS_MAXIMUM)
    throw tooLarge(`${CELLS_MAXIMUM} cells, including empty ones`);
  const lines: string[] = [];
  let length = 0;
  const formatCell = (value: unknown): string => {
    const text = cellText(value);
    if ((length += text.length) > TEXT_MAXIMUM_LENGTH) throw tooLarge(`${TEXT_MAXIMUM_LENGTH} characters`);
    return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  const sheets = await readSheets(parts, NAME, (warning) => lines.push(`[${warning}.]`));
  for (const { sheet, data, isHidden } of sheets) {
    lines.push('', `Sheet ${JSON.stringify(sheet)}${isHidden ? ' is hidden, and was left out.' : ':'}`);
    if (!isHidden) for (const row of data) lines.push(row.map(formatCell).join(','));
  }
  return lines.join('\n');
}

/** The reader fills the whole rectangle up to the last row and column. */
function countCells(xml: string): number {
  let [rows, columns] = [0, 0];
  for (const [, letters = '', row] of xml.matchAll(/<(?:\w+:)?(?:c|row)\s[^<>]*?\br=["']([A-Z]*)(\d+)/g)) {
    rows = Math.max(rows, Number(row));
    columns = Math.max(
      1,
      columns,
      Buffer.from(letters).reduce((sum, letter) => sum * 26 + letter - 64, 0),
    );
  }
  return rows * columns;
}

function tooLarge(limit: string): CadreError {
  return new CadreError('InputTooLarge', `${NAME} has more than ${limit}: send a part of it`);
}
