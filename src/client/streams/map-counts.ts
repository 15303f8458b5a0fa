/**
 * The counts of a task's maps that a reader has received.
 *
 * 1. The stream has the counts of a running map, and the log has those of a stopped one.
 * 2. A line may be read before its step starts. The state does not depend on that order, so cursors stay valid.
 */
import type { CountsLine, RangeCounts } from '../../core/streams/counts-line';
import type { PartBody } from './step-output';

interface Counts {
  readonly total: number;
  readonly completed: number;
  readonly failed: number;
}

export class MapCounts {
  private readonly batches = new Map<string, { total: number; ranges: Map<number, RangeCounts> }>();
  /** The steps of the running maps, by batch. */
  private readonly running = new Map<string, string>();
  /** The JSON of the latest counts, by step. */
  private readonly shown = new Map<string, string>();

  stepOf(batch: string): string | undefined {
    return this.running.get(batch);
  }

  start(step: string, batch: string): PartBody[] {
    this.running.set(batch, step);
    return this.showSum(batch);
  }

  addLine({ batch, total, ranges: reported, isStart }: CountsLine): PartBody[] {
    const ranges = (isStart ? undefined : this.batches.get(batch)?.ranges) ?? new Map<number, RangeCounts>();
    this.batches.set(batch, { total, ranges });
    for (const counts of reported) {
      const { completed = 0, failed = 0 } = ranges.get(counts.range) ?? {};
      // A replaced worker may report late, and its successor may repeat the last rows.
      if (counts.completed + counts.failed >= completed + failed) ranges.set(counts.range, counts);
    }
    return this.showSum(batch);
  }

  stop(batch: string): void {
    this.running.delete(batch);
  }

  /** Returns no part if the reader already has these counts. */
  show(step: string, { total, completed, failed }: Counts): PartBody[] {
    const data = { total, completed, failed };
    if (this.shown.get(step) === JSON.stringify(data)) return [];
    this.shown.set(step, JSON.stringify(data));
    return [
      { type: 'text', block: `${step}/data-map`, text: '', data: { type: 'data-map', id: step, data } },
    ];
  }

  private showSum(batch: string): PartBody[] {
    const [step, known] = [this.running.get(batch), this.batches.get(batch)];
    if (step === undefined || known === undefined) return [];
    const sum = (field: 'completed' | 'failed'): number =>
      [...known.ranges.values()].reduce((rows, range) => rows + range[field], 0);
    return this.show(step, { total: known.total, completed: sum('completed'), failed: sum('failed') });
  }
}
