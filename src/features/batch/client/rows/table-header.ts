import { readDate } from '../../../../core/text/typed-date';
import { readNumber } from '../../../../core/text/typed-number';

/** A title, header or row of a table, with at least one filled cell. */
export interface TableRecord {
  readonly line: number;
  readonly cells: readonly string[];
  /** Indexes of the cells that a workbook stores as numbers. They have decimal points. */
  readonly numbers?: readonly number[];
  /** A merged range, such as `B5:B6`, whose value a workbook shows in this record but stores only in an earlier one. */
  readonly mergedRange?: string | undefined;
  /** Present if a text file ends in this record, without a line end. */
  readonly lacksLineEnd?: true;
}

/** Number of records in which the header is looked for. */
export const SAMPLE_RECORDS = 40;

export function isFilled(cell: string): boolean {
  return cell.trim() !== '';
}

/** Returns true for a number or a date, which is unlikely to be the name of a column. */
export function isValue(cell: string): boolean {
  return (readNumber(cell.trim()) ?? readDate(cell.trim())) !== undefined;
}

/** Returns the index of the header in the first records of a table. Only titles and notes can precede it. */
export function headerIndex(records: readonly TableRecord[]): number {
  const widths = records.map(({ cells }) => cells.filter(isFilled).length);
  const later = widths.slice(Math.floor(widths.length / 2)).sort((a, b) => a - b);
  const usual = later[Math.floor(later.length / 2)] ?? 0;
  const left = Math.min(...records.map(({ cells }) => cells.findIndex(isFilled)));
  const full = records.findIndex(({ cells }, index) => {
    // A note such as `Exported:,2026-01-02`.
    if (widths[index] === 2 && cells[left]?.endsWith(':') && !cells[left + 1]?.endsWith(':')) return false;
    // Index columns, as pandas writes them, have no names.
    const unnamed = cells.findIndex(isFilled) - left;
    return (widths[index] ?? 0) + unnamed >= Math.max(usual, 2) && !cells[0]?.startsWith('# ');
  });
  const [above, candidate] = [records[full - 1], records[full]];
  if (above === undefined || candidate === undefined) return 0;
  const hasGap = candidate.line > above.line + 1;
  if (usual === 1 && full > 1 && !hasGap) return 0;
  // A header with unnamed columns is followed by values. Years can be names.
  if (!hasGap && candidate.cells.some((cell) => isValue(cell) && !/^\d{4}$/.test(cell)) && full === 1)
    return 0;
  const hasNames = !candidate.cells.some((cell) => isValue(cell) || /^ +\S/.test(cell));
  return records.findIndex(({ cells }, index) => {
    const width = widths[index] ?? 0;
    const isNote = width === 1 || /^# |:/.test(cells[left] ?? '') || cells.some(isValue);
    return index === full || !(isNote || (hasNames && (hasGap || width <= usual / 2)));
  });
}
