import type { BatchInput, RowRange } from '../core/batch';
import type { ArtifactStore } from '../../../storage/artifact-store';

/** Maps the numbers that rows keep for life to their positions after the last update. */
export class RowOrder {
  private readonly positions: ReadonlyMap<number, number>;

  /** `numbers`: the rows in order. Undefined if the batch was never updated. */
  private constructor(
    readonly numbers: readonly number[] | undefined,
    private readonly outdated: ReadonlySet<number>,
  ) {
    this.positions = new Map(numbers?.map((row, index) => [row, index + 1]));
  }

  static async read(
    artifacts: Pick<ArtifactStore, 'get'>,
    { updated }: BatchInput,
    ranges: readonly RowRange[],
  ): Promise<RowOrder> {
    const numbers =
      updated && (JSON.parse(Buffer.from(await artifacts.get(updated.order)).toString()) as number[]);
    return new RowOrder(
      numbers,
      new Set(ranges.flatMap(({ outdated = {} }) => Object.keys(outdated).map(Number))),
    );
  }

  outdatedRows(): number[] {
    return [...this.outdated].map((row) => this.positionOf(row)).sort((a, b) => a - b);
  }

  /** Returns `result` with its position as `row`. */
  placed<Result extends { readonly row: number }>(result: Result): Result {
    const row = this.positionOf(result.row);
    return {
      ...result,
      ...(row === result.row ? {} : { row, firstRow: result.row }),
      ...(this.outdated.has(result.row) ? { outdated: true } : {}),
    };
  }

  /** Yields the records by position. Records after a gap wait until it is filled or `records` ends. */
  async *arrange<One extends { readonly row: number }>(records: AsyncIterable<One>): AsyncGenerator<One> {
    if (this.numbers === undefined) {
      yield* records;
      return;
    }
    const early = new Map<number, One>();
    let next = 1;
    for await (const record of records) {
      early.set(this.positionOf(record.row), record);
      for (; early.has(next); next += 1) {
        yield early.get(next) as One;
        early.delete(next);
      }
    }
    for (const [, record] of [...early].sort(([a], [b]) => a - b)) yield record;
  }

  private positionOf(row: number): number {
    return this.positions.get(row) ?? row;
  }
}
