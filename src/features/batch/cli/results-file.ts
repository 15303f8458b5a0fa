import { type FileHandle, access, constants, open, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, extname } from 'node:path';
import type { RowResult } from '../client';
import { resultLine } from '../client/results/result-line';
import { ResultsTable } from '../client/results/results-table';
import { codeOf } from '../../../core/errors/error-code';
import { CadreError, inputInvalid } from '../../../core/errors/failures';

export const DELIMITERS: Readonly<Record<string, string>> = { '.csv': ',', '.tsv': '\t', '.tab': '\t' };

/** Throws InputInvalid if the extension of `path` promises a format that cannot be written. */
export function checkResultsPath(path: string): void {
  if (/\.(xls[xmb]?|ods|numbers|parquet|pdf|docx?|xml|html?|zip|gz)$/i.test(path)) {
    throw inputInvalid('--out', 'a table (.csv, .tsv) or JSON Lines (.jsonl)', basename(path));
  }
}

/** Throws InputInvalid if `path` cannot be written, or is the file `rows` under any name. Changes no file. */
export async function checkWritable(path: string, rows: string): Promise<void> {
  const [out, input] = await Promise.all(
    [path, rows === '-' ? '/dev/stdin' : rows].map((one) =>
      stat(one, { bigint: true }).catch(() => undefined),
    ),
  );
  if (out?.isDirectory()) throw inputInvalid('--out', 'a file, not a folder', path);
  if (out?.isFile() && out.ino === input?.ino && out.dev === input.dev)
    throw inputInvalid('--out', 'another file than that of the rows', path);
  await access(out ? path : dirname(path), constants.W_OK).catch((cause: unknown) => {
    throw cannotWrite(path, cause);
  });
}

export function cannotWrite(path: string, cause: unknown): CadreError {
  return new CadreError(
    'InputInvalid',
    `Cannot write to ${path}: ${codeOf(cause)}. Create its folder, or choose another --out`,
    { cause },
  );
}

/**
 * The results of a batch in JSON Lines, CSV or TSV. Each run of the command overwrites the file, because the
 * batch stores all results too.
 */
export class ResultsFile {
  failed = 0;
  /** Number of completed rows that have warnings. */
  warned = 0;
  private readonly written = new Set<number>();

  private constructor(
    readonly path: string,
    private readonly file: FileHandle,
    private readonly table: ResultsTable | undefined,
  ) {}

  /** `inputs`: the rows of the batch in order. They are read only for a table. `columns`: their header. */
  static async open(
    path: string,
    inputs: AsyncIterable<unknown> | Iterable<unknown> = [],
    columns: readonly string[] = [],
  ): Promise<ResultsFile> {
    const delimiter = DELIMITERS[extname(path).toLowerCase()];
    const table = delimiter === undefined ? undefined : new ResultsTable(delimiter);
    await table?.addInputs(inputs, columns);
    try {
      return new ResultsFile(path, await open(path, 'w'), table);
    } catch (cause) {
      table?.close();
      throw cannotWrite(path, cause);
    }
  }

  get rows(): number {
    return this.written.size;
  }

  /** Adds the results that the file does not have yet. A table is written when `results` ends or throws. */
  async addAll(results: AsyncIterable<RowResult>): Promise<void> {
    try {
      for await (const result of results) if (!this.written.has(result.row)) await this.add(result);
    } finally {
      if (this.table !== undefined) await writeFile(this.path, this.table.text(this.written));
    }
  }

  private async add(result: RowResult): Promise<void> {
    if (this.table !== undefined) this.table.add(result);
    else await this.file.write(resultLine(result));
    this.written.add(result.row);
    if (result.kind === 'failed') this.failed += 1;
    else if (result.warnings !== undefined) this.warned += 1;
  }

  async close(): Promise<void> {
    this.table?.close();
    await this.file.close();
  }
}
