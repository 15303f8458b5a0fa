import type { BatchInput } from '../core/batch';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type RowsOfFile, rowsOfFile } from './rows';
import type { ReadOptions } from './rows/source';
import type { BatchOptions } from './batch-options';
import { type RowStore, StoredRows, storeJson, storeRows } from './stored-rows';
import { type FileStore, storeFiles } from '../../../storage/store-file';

export type RowSource = Omit<RowsOfFile, 'rows'> & {
  readonly rows: Iterable<unknown> | AsyncIterable<unknown>;
};

/** The settings with which the texts of a table get their types. */
export type TableFormat = Pick<BatchInput, 'fromTable' | 'decimals' | 'dateOrders'>;

/** The rows of a start, after they were stored. */
export interface GivenRows {
  readonly rows: TableFormat & Pick<BatchInput, 'ranges' | 'rangeCount' | 'rowCount'>;
  readonly inputs: StoredRows;
  /** The header of a table, in order. */
  readonly columns: readonly string[];
  /** Returns the place of a row in its file, such as `line 12`. */
  readonly place: (row: number) => string | undefined;
  readonly warnings: readonly string[];
}

/** The options that say where the rows are, and how they are read. */
export type RowOptions = Pick<BatchOptions, 'rows' | 'fileField' | keyof ReadOptions>;

/** Opens the rows. Their files go to `artifacts` while they are read. */
export async function sourceOf(
  { rows, fileField: field, encoding, sheet, acceptLines }: RowOptions,
  artifacts: FileStore,
): Promise<RowSource> {
  if (field !== undefined && encoding !== undefined)
    throw inputInvalid(
      '`encoding`',
      `absent, because the field "${field}" gets the files unchanged`,
      encoding,
    );
  const files = field === undefined ? undefined : { field, artifacts };
  if (typeof rows === 'string') return rowsOfFile(rows, { encoding, sheet, acceptLines, files });
  async function* withFiles(): AsyncGenerator {
    for await (const row of rows) yield storeFiles(artifacts, row);
  }
  return { rows: withFiles(), fromTable: false };
}

/** The format is complete only after all rows were read. */
export function formatOf(source: RowSource): TableFormat {
  if (!source.fromTable) return {};
  return {
    fromTable: true,
    ...omitUndefined({ decimals: source.decimals?.(), dateOrders: source.dateOrders?.() }),
  };
}

export async function storeGiven(artifacts: RowStore, source: RowSource): Promise<GivenRows> {
  const inputs = new StoredRows(artifacts, await storeRows(artifacts, source.rows));
  if (inputs.count === 0) throw new CadreError('InputInvalid', 'The batch has no rows');
  const ranges = await storeJson(artifacts, inputs.ranges);
  return {
    rows: { ranges, rangeCount: inputs.ranges.length, rowCount: inputs.count, ...formatOf(source) },
    inputs,
    columns: source.columns?.() ?? [],
    place: (row) => source.place?.(row),
    warnings: source.warnings?.() ?? [],
  };
}

/** Returns the hash of the rows that a batch was given last. */
export function givenRanges(batch: Pick<BatchInput, 'ranges' | 'firstGiven' | 'updated'>): string {
  return (batch.updated?.given ?? batch.firstGiven ?? batch.ranges).artifact;
}
