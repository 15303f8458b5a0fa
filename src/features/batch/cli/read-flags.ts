/** The flags that say how a file of rows is read. */
import { omitUndefined } from '../../../core/values/omit-undefined';
import { wholeNumber } from '../../../cli-kit/options/whole-number';
import type { ReadOptions } from '../client/rows/source';

export interface ReadFlags {
  readonly encoding?: string;
  readonly sheet?: string;
  readonly acceptLine?: readonly number[];
}

export const ENCODING_OPTION = [
  '--encoding <name>',
  "encoding of the rows, such as windows-1252 for Excel's plain CSV (default: UTF-8)",
] as const;

export const SHEET_OPTION = [
  '--sheet <name>',
  'the sheet of a workbook with the rows (default: the first visible one)',
] as const;

export const ACCEPT_LINE_OPTION = [
  '--accept-line <number>',
  'run this line of a table although it looks like a total; can be repeated',
  (text: string, lines: readonly number[] = []): number[] => [...lines, wholeNumber(1, 1_000_000_000)(text)],
] as const;

export function parseReadFlags({ encoding, sheet, acceptLine: acceptLines }: ReadFlags): ReadOptions {
  return omitUndefined({ encoding, sheet, acceptLines });
}
