import { CadreError } from '../../../../core/errors/failures';

/** A file or standard input that rows are read from. */
export interface Source {
  /** Name for messages. */
  readonly name: string;
  /** Reads the content from its start. */
  readonly bytes: () => AsyncIterable<Buffer> | Iterable<Buffer>;
  readonly warn: (message: string) => void;
  /** The encoding that the user states. */
  readonly encoding?: string | undefined;
}

/** The settings that all sources of a batch share. */
export type SourceSettings = Pick<Source, 'warn' | 'encoding'>;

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
