/** The inputs of a batch in the artifact store. */
import type { RowRange } from '../core/batch';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import type { ArtifactReference } from '../../../core/values/stored';
import { strictJson } from '../../../core/values/strict-json';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { readInputs } from '../storage/stored-range';

export type RowStore = Pick<ArtifactStore, 'put' | 'get'>;

const RANGE_ROWS = 500;
const RANGE_BYTES = 1024 * 1024;
const ROW_MAXIMUM_BYTES = 1024 * 1024;
const RANGES_CACHED = 256;

export class StoredRows implements AsyncIterable<unknown> {
  private readonly cache = new Map<RowRange, unknown[]>();

  constructor(
    private readonly artifacts: RowStore,
    readonly ranges: readonly RowRange[],
  ) {}

  get count(): number {
    return this.ranges.reduce((sum, { count }) => sum + count, 0);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator {
    for (const range of this.ranges) yield* await readInputs(this.artifacts, range);
  }

  /** Returns the input of a row, counted from 1. */
  async at(row: number): Promise<unknown> {
    const range = this.ranges.findLast(({ first }) => first <= row) as RowRange;
    const inputs = this.cache.get(range) ?? (await readInputs(this.artifacts, range));
    this.cache.set(range, inputs);
    if (this.cache.size > RANGES_CACHED) this.cache.delete(this.cache.keys().next().value as RowRange);
    return inputs[row - range.first];
  }
}

export function storeJson(artifacts: RowStore, value: unknown): Promise<ArtifactReference> {
  return artifacts.put(Buffer.from(JSON.stringify(value)));
}

/** Stores the rows in parts of at most 500 rows and about 1 MB. `from`: the number of the first row. */
export async function storeRows(
  artifacts: RowStore,
  rows: Iterable<unknown> | AsyncIterable<unknown>,
  from = 1,
): Promise<RowRange[]> {
  const ranges: RowRange[] = [];
  let first = from;
  let lines: string[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    if (lines.length === 0) return;
    ranges.push({ rows: await artifacts.put(Buffer.from(lines.join('\n'))), first, count: lines.length });
    first += lines.length;
    lines = [];
    bytes = 0;
  };
  for await (const row of rows) {
    const number = first + lines.length;
    const line = lineOf(row, number);
    const size = Buffer.byteLength(line);
    if (lines.length === RANGE_ROWS || bytes + size > RANGE_BYTES) await flush();
    lines.push(line);
    bytes += size;
  }
  await flush();
  return ranges;
}

/** Returns a row as JSON. Throws InputInvalid and InputTooLarge. */
export function lineOf(row: unknown, number: number): string {
  const line = strictJson(row);
  if (line === undefined) throw inputInvalid(`row ${number}`, 'a value that JSON can hold', typeof row);
  const size = Buffer.byteLength(line);
  if (size > ROW_MAXIMUM_BYTES) {
    const message = `Row ${number} has ${size} bytes of JSON; the limit is ${ROW_MAXIMUM_BYTES}: pass large values by path`;
    throw new CadreError('InputTooLarge', message);
  }
  return line;
}
