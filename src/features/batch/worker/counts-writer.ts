import type { PartWriters } from '../../../activities/streams/part-writers';
import type { CountsLine, RangeCounts } from '../../../core/streams/counts-line';
import { streamName } from '../../../storage/streams/stream-name';
import type { BatchInput } from '../core/batch';

/** Number of updates of a whole batch, apart from the ends of its ranges. A new reader reads all of them. */
const UPDATES_MAXIMUM = 1000;

/** Writes the counts of a map's batch to the stream of its task. Does nothing for other batches, and never rejects. */
export class CountsWriter {
  /** Number of ended rows in the last stored update. */
  private stored = 0;
  private isUpdating = false;

  constructor(
    private readonly streams: PartWriters | undefined,
    private readonly namespace: string,
    private readonly id: string,
    private readonly batch: BatchInput,
  ) {}

  /** Reports the rows with which a run of the batch starts. */
  start(ranges: readonly RangeCounts[]): Promise<void> {
    return this.flush({ ranges, isStart: true });
  }

  /** Reports a running range, if enough rows have ended since its last update. */
  async update(counts: RangeCounts): Promise<void> {
    const ended = counts.completed + counts.failed;
    if (this.isUpdating || ended - this.stored < this.batch.rowCount / UPDATES_MAXIMUM) return;
    this.isUpdating = true;
    if (await this.append({ ranges: [counts] })) this.stored = ended;
    this.isUpdating = false;
  }

  /** Reports a range whose activity ends. */
  end(counts: RangeCounts): Promise<void> {
    return this.flush({ ranges: [counts] });
  }

  private async flush(report: Report): Promise<void> {
    if (this.batch.reportsTo !== undefined)
      await this.streams?.waitFor(this.append(report).then(() => undefined));
  }

  private async append(report: Report): Promise<boolean> {
    const { reportsTo, rowCount: total } = this.batch;
    if (reportsTo === undefined || this.streams === undefined) return false;
    const ranges = report.ranges.map(({ range, completed, failed }) => ({ range, completed, failed }));
    const line: CountsLine = { batch: this.id, total, ...report, ranges };
    return this.streams.append(streamName(this.namespace, reportsTo), [JSON.stringify(line)]);
  }
}

type Report = Pick<CountsLine, 'ranges' | 'isStart'>;
