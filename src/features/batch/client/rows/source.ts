import { CadreError } from '../../../../core/errors/failures';

/** Options that say how a file of rows is read. */
export interface ReadOptions {
  /** Encoding of the text in `rows`, such as `windows-1252` for Excel's plain CSV. A byte-order mark overrides it. Default UTF-8. */
  readonly encoding?: string | undefined;
  /**
   * Name of the workbook's sheet with the rows. Default: the first visible one, unless another has the same header.
   *
   * A sheet is refused if it has hidden or filtered rows, formulas without a result, or numbers whose leading zeros are
   * only a format. It is also refused if a row lacks a value because its cell is merged with one above it.
   */
  readonly sheet?: string | undefined;
  /**
   * Numbers of the table's lines that are rows although they look like totals. Default: such a table is refused.
   *
   * A line looks like a total if it has a label such as `Total` or `Subtotal`. So does the last row if one of its
   * numbers is the sum of at least three nonzero numbers above it.
   */
  readonly acceptLines?: readonly number[] | undefined;
}

/** A file or standard input that rows are read from. */
export interface Source extends ReadOptions {
  /** Name for messages. */
  readonly name: string;
  /** Reads the content from its start. */
  readonly bytes: () => AsyncIterable<Buffer> | Iterable<Buffer>;
  readonly warn: (message: string) => void;
}

/** The settings that all sources of a batch share. */
export type SourceSettings = Omit<Source, 'name' | 'bytes'>;

/** A row with its line number, or with the name of its file in a folder. */
export type PlacedRow = readonly [row: unknown, place: number | string];

export const MEGABYTE = 1024 * 1024;
/** Reading stops at this length of a row's text. Escapes and indentation can make it longer than the stored row. */
export const ROW_TEXT_MAXIMUM = 6 * MEGABYTE;

export function rowTooLarge(place: string): CadreError {
  return new CadreError(
    'InputTooLarge',
    `${place} is too large; the limit is 1 MB per row: pass large values by path`,
  );
}

/** Reads all chunks into memory. Throws InputTooLarge above 64 MB. */
export async function readWhole(
  chunks: ReturnType<Source['bytes']>,
  name: string,
  advice: string,
): Promise<Buffer[]> {
  const all: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > 64 * MEGABYTE)
      throw new CadreError('InputTooLarge', `The limit for ${name} is 64 MB: ${advice}`);
    all.push(chunk);
  }
  return all;
}

export function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
