/** The results of a batch in a file of JSON Lines. Each run of the command overwrites the file, because the batch stores all results too. */
import { type FileHandle, open } from 'node:fs/promises';
import type { RowResult } from '../client/batch';
import { codeOf } from '../core/error-code';
import { CadreError } from '../core/failures';
import { MICRO, totalOf } from '../core/usage';

export class ResultsFile {
  failed = 0;
  private readonly written = new Set<number>();

  private constructor(
    readonly path: string,
    private readonly file: FileHandle,
  ) {}

  static async open(path: string): Promise<ResultsFile> {
    try {
      return new ResultsFile(path, await open(path, 'w'));
    } catch (cause) {
      throw new CadreError('InputInvalid', `Cannot write to ${path}: ${codeOf(cause)}`, { cause });
    }
  }

  get rows(): number {
    return this.written.size;
  }

  /** Appends the results that the file does not have yet. */
  async addAll(results: AsyncIterable<RowResult>): Promise<void> {
    for await (const result of results) if (!this.written.has(result.row)) await this.add(result);
  }

  private async add(result: RowResult): Promise<void> {
    await this.file.write(`${JSON.stringify(lineOf(result))}\n`);
    this.written.add(result.row);
    if (result.kind === 'failed') this.failed += 1;
  }

  async close(): Promise<void> {
    await this.file.close();
  }
}

function lineOf(result: RowResult): Record<string, unknown> {
  const { row, id, usage } = result;
  const { tokens, microUsd } = totalOf(usage);
  return {
    row,
    ...(id === undefined ? {} : { id }),
    ...(result.kind === 'failed' ? { failure: result.failure } : { result: result.output }),
    ...(usage.length === 0 ? {} : { tokens, cost: microUsd / MICRO }),
  };
}
