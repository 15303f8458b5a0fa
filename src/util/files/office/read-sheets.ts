import type * as fflate from 'fflate';
import type readWorkbook from 'read-excel-file/node' with { 'resolution-mode': 'import' };
import { firstFew } from '../../first-few';
import { listNumberFormats } from './sheet-xml';
import { formatTimeCells } from './time-cells';

export interface Sheet {
  readonly sheet: string;
  readonly isHidden: boolean;
  /** The XML part of the sheet. */
  readonly xml: string;
  readonly data: readonly (readonly unknown[])[];
}

/** Features of a workbook that make its stored values differ from those on the screen. */
const DIFFERENCES: readonly (readonly [xml: RegExp, warning: string])[] = [
  [/<(?:\w+:)?row\s[^<>]*hidden="(?:1|true)"/, 'hidden or filtered rows, which are read too'],
  [/<(?:\w+:)?mergeCell\s/, 'merged cells; only the first cell of each has the value'],
  [/formatCode="00[-\\ 0]*"/, 'numbers formatted with leading zeros, which are read without them'],
];
const WORKBOOK = 'xl/workbook.xml';
const ERROR_CELL = /(<(?:\w+:)?c\s[^<>]*\bt=)"e"/g;
/** The library knows only the value `1` of this boolean. */
const DATES_FROM_1904 = /date1904\s*=\s*["']true["']/;
const UNCALCULATED = /<c r="(\w+)"(?![^<>]*t="str")[^<>]*><f\b[^<]*(?:<\/f>)?(?:<v ?\/>|<v><\/v>)?<\/c>/g;
/** Number of significant digits that Excel shows. */
const PRECISION = 15;

/** Reads all sheets from the parts of an XLSX file. */
export async function readSheets(
  parts: ReadonlyMap<string, string>,
  name: string,
  warn: (message: string) => void,
): Promise<Sheet[]> {
  const files: Record<string, Uint8Array> = {};
  const formats = listNumberFormats(parts.get('xl/styles.xml') ?? '');
  for (const [path, xml] of parts) {
    for (const [pattern, warning] of DIFFERENCES) if (pattern.test(xml)) warn(`${name} has ${warning}`);
    const formulas = listUncalculated(xml);
    if (formulas.length > 0) {
      warn(
        `${name} has formulas without a value (${firstFew(formulas)}), which are read as empty: open and save it in a spreadsheet program`,
      );
    }
    // The library reads errors such as #N/A as empty cells. Mark them as texts to keep them.
    const withErrors = xml.replace(ERROR_CELL, '$1"str"');
    files[path] = Buffer.from(
      path === WORKBOOK ? xml.replace(DATES_FROM_1904, 'date1904="1"') : formatTimeCells(withErrors, formats),
    );
  }
  const { zipSync } = require('fflate') as typeof fflate;
  const read = require('read-excel-file/node') as typeof readWorkbook;
  const sheets = await read(Buffer.from(zipSync(files, { level: 0 })), { trim: false, parseNumber });
  const tags = parts.get(WORKBOOK)?.match(/<(?:\w+:)?sheet\s[^<]*/g) ?? [];
  return sheets.map(({ sheet, data }, index) => ({
    sheet,
    data,
    xml: findSheetPart(parts, tags[index] ?? ''),
    isHidden: /state="\w*hidden"/i.test(tags[index] ?? ''),
  }));
}

/** Returns the cells of a sheet that have a formula, but no result. */
export function listUncalculated(xml: string): string[] {
  return Array.from(xml.matchAll(UNCALCULATED), ([, cell = '']) => cell);
}

/** `tag` is the sheet's entry in the workbook. It names a relationship, which has the path. */
function findSheetPart(parts: ReadonlyMap<string, string>, tag: string): string {
  const id = /\s\w+:id="([^"]*)"/.exec(tag)?.[1];
  const relationships = parts.get('xl/_rels/workbook.xml.rels')?.split('<') ?? [];
  const relationship = relationships.find((one) => one.includes(`Id="${id}"`)) ?? '';
  const target = /\sTarget="([^"]*)"/.exec(relationship)?.[1] ?? '';
  return parts.get(target.startsWith('/') ? target.slice(1) : `xl/${target}`) ?? '';
}

/** Keeps all digits of an integer, and removes the binary rounding error of a fraction. */
function parseNumber(text: string): number | string {
  return /^-?\d+$/.test(text) ? text : Number(Number(text).toPrecision(PRECISION));
}

export function cellText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (!(value instanceof Date)) return value === null ? '' : JSON.stringify(value);
  // Excel shows the same for a date that is out of range.
  if (Number.isNaN(value.getTime())) return '########';
  const [date = '', time = ''] = new Date(Math.round(value.getTime() / 1000) * 1000)
    .toISOString()
    .split(/[T.]/);
  // A time of day is stored as a time on day 0.
  if (date === '1899-12-30') return time;
  return time === '00:00:00' ? date : `${date}T${time}`;
}
