import { stat } from 'node:fs/promises';
import { basename, extname } from 'node:path';
import type { Decimals } from '../../core/batch';
import { inputInvalid } from '../../../../core/errors/failures';
import type { DateOrders } from '../../../../core/text/typed-date';
import { csvRecords } from './csv-records';
import { cannotRead, fileSource, standardInput } from './file-source';
import { type FolderFiles, folderRows } from './folder-rows';
import { jsonRows, startOf } from './json-rows';
import type { PlacedRow, ReadOptions, Source } from './source';
import { Table } from './table';
import { workbookRecords } from './workbook-records';

/** The rows of a batch. The functions cover the rows that were read so far. */
export interface RowsOfFile {
  readonly rows: AsyncIterable<unknown>;
  /** True if all fields are texts, because the file is a table. */
  readonly fromTable: boolean;
  readonly columns?: () => readonly string[];
  readonly decimals?: () => Decimals;
  readonly dateOrders?: () => DateOrders;
  /** Returns the place of a row, such as `line 12`. Rows start at 1. */
  readonly place?: (row: number) => string;
  /** Returns messages about everything that was skipped or guessed. */
  readonly warnings?: () => readonly string[];
}

interface FileOptions extends ReadOptions {
  readonly files?: FolderFiles | undefined;
}

type Format = 'csv' | 'tsv' | 'xlsx' | 'json' | 'folder';

const FORMATS: Readonly<Record<string, Format>> = {
  '.csv': 'csv',
  '.tsv': 'tsv',
  '.tab': 'tsv',
  '.xlsx': 'xlsx',
  '.jsonl': 'json',
  '.ndjson': 'json',
  '.json': 'json',
  '.txt': 'json',
};

/**
 * Opens a file, a folder, or standard input for `-`. Throws InputInvalid if it cannot be read. Iterating
 * throws InputInvalid or InputTooLarge with the line that is wrong.
 */
export async function rowsOfFile(path: string, { files, ...options }: FileOptions = {}): Promise<RowsOfFile> {
  const warnings = new Set<string>();
  const warn = (message: string): void => void warnings.add(message);
  const settings = { ...options, warn };
  const source = path === '-' ? await standardInput(settings) : fileSource(path, settings);
  const format = path === '-' ? await formatOfContent(source) : await formatOfPath(path);
  if (options.sheet !== undefined && format !== 'xlsx')
    throw inputInvalid(
      '--sheet (`sheet` in code)',
      'absent unless the rows are in a workbook',
      options.sheet,
    );
  if (options.acceptLines?.length && (format === 'folder' || format === 'json'))
    throw inputInvalid(
      '--accept-line (`acceptLines` in code)',
      'absent unless the rows are a table',
      options.acceptLines,
    );
  const common = { fromTable: false, warnings: () => [...warnings] };
  if (format === 'folder') return { ...common, ...withPlaces(folderRows(path, settings, files)) };
  if (format === 'json') return { ...common, ...withPlaces(jsonRows(source)) };
  const table = new Table(source);
  const records =
    format === 'xlsx' ? workbookRecords(source) : csvRecords(source, format === 'tsv' ? '\t' : undefined);
  return {
    ...common,
    ...withPlaces(table.rows(records)),
    fromTable: true,
    columns: () => table.columns,
    decimals: () => Object.fromEntries(table.decimals),
    dateOrders: () => Object.fromEntries(table.dateOrders),
  };
}

function withPlaces(placed: AsyncIterable<PlacedRow>): Pick<RowsOfFile, 'rows' | 'place'> {
  const places: PlacedRow[1][] = [];
  async function* rows(): AsyncGenerator {
    for await (const [row, place] of placed) {
      places.push(place);
      yield row;
    }
  }
  return {
    rows: rows(),
    place(row) {
      const place = places[row - 1] ?? `row ${row}`;
      return typeof place === 'number' ? `line ${place}` : place;
    },
  };
}

async function formatOfPath(path: string): Promise<Format> {
  const found = await stat(path).catch((cause: unknown) => {
    throw cannotRead(path, cause);
  });
  if (found.isDirectory()) return 'folder';
  if (!found.isFile()) throw inputInvalid('the file of the rows', 'a regular file, or - for a pipe', path);
  const format = FORMATS[extname(path).toLowerCase()];
  if (format !== undefined) return format;
  const expected =
    'a file in JSON Lines (.jsonl, .ndjson, .json), a table (.csv, .tsv, .xlsx), or a folder of documents';
  throw inputInvalid('the file of the rows', expected, basename(path));
}

async function formatOfContent(source: Source): Promise<Format> {
  for await (const chunk of source.bytes()) {
    if (chunk.toString('latin1', 0, 4) === 'PK\x03\x04') return 'xlsx';
    break;
  }
  const start = await startOf(source);
  if (/^[[{]/.test(start)) return 'json';
  if (/^(?:"[^"\n]*"|[^,;\t|\n]*)\r?\n/.test(start))
    source.warn('Standard input is read as a table, so its first line is not a row');
  return 'csv';
}
