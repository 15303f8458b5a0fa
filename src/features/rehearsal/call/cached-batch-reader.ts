import { BatchReader } from '../../batch/client/batch-reader';
import { Recent } from './recent';

type Rows = Awaited<ReturnType<BatchReader['rows']>>;
type History = Awaited<ReturnType<BatchReader['history']>>;

const RANGES_KEPT = 2;

/** Keeps the latest ranges in memory. Otherwise, each row would read its whole range again. */
export class CachedBatchReader extends BatchReader {
  private readonly recentRows = new Recent<number, Rows>(RANGES_KEPT);
  private readonly recentHistories = new Recent<number, History>(RANGES_KEPT);

  override rows(range: number): Promise<Rows> {
    return this.recentRows.read(range, () => super.rows(range));
  }

  override history(range: number): Promise<History> {
    return this.recentHistories.read(range, () => super.history(range));
  }
}
