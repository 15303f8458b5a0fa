/** The records of one range of a batch in the artifact store. Workers and clients read them alike. */
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import {
  type BatchInput,
  type RangeRecordKind,
  type RowRange,
  type RowRecord,
  rangeRecord,
  totalsOf,
} from '../core/batch';
import type { RowEntry } from '../core/row-state';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { EntryArchive } from './entry-archive';
import { type Journal, type RepeatRequest, openJournal } from './journal';
import type { BatchTotals } from '../../../core/task/rows';

export class StoredRange {
  /** The entries of the rows, until the range is finished. */
  readonly journal: Journal;

  /** `retries`: number of times that the failed rows were started again. Each time has its own records. */
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly root: string,
    private readonly range: number,
    private readonly retries = 0,
    repeat?: RepeatRequest,
  ) {
    this.journal = openJournal(artifacts, this.nameOf('journal'), repeat);
  }

  /** Returns the same range before its failed rows were started again, or undefined if they never were. */
  earlier(): StoredRange | undefined {
    return this.retries === 0
      ? undefined
      : new StoredRange(this.artifacts, this.root, this.range, this.retries - 1);
  }

  /** Returns undefined if the range is not finished. */
  async totals(): Promise<BatchTotals | undefined> {
    const results = await this.artifacts.recall(this.nameOf('results'));
    return results && totalsOf(results);
  }

  /** Returns the results in the order of the rows, or undefined if the range is not finished. */
  async results(): Promise<RowRecord[] | undefined> {
    const results = await this.artifacts.recall(this.nameOf('results'));
    return results && (jsonLines(results).slice(1) as RowRecord[]);
  }

  /** Returns the entries of all rows, or undefined if the range is not finished. */
  async entries(): Promise<RowEntry[] | undefined> {
    const events = await this.artifacts.recall(this.nameOf('events'));
    return events && (jsonLines(await promisify(gunzip)(events)) as RowEntry[]);
  }

  /** Stores results and entries, then deletes the journal. Returns the stored totals. */
  async finish(
    totals: BatchTotals,
    results: readonly RowRecord[],
    entries: EntryArchive,
  ): Promise<BatchTotals> {
    const lines = [totals, ...results].map((one) => JSON.stringify(one)).join('\n');
    await this.artifacts.record(this.nameOf('events'), await entries.toBytes());
    // Another attempt may have been first: its results count.
    const stored = await this.artifacts.record(this.nameOf('results'), Buffer.from(lines));
    await this.journal.remove();
    return totalsOf(stored);
  }

  private nameOf(kind: RangeRecordKind): string {
    return rangeRecord(kind, this.root, this.range, this.retries);
  }
}

export async function readRanges(
  artifacts: ArtifactStore,
  { ranges }: Pick<BatchInput, 'ranges'>,
): Promise<readonly RowRange[]> {
  return JSON.parse(Buffer.from(await artifacts.get(ranges)).toString('utf8')) as RowRange[];
}

/** Returns the rows of a range as they were given. */
export async function readInputs(
  artifacts: Pick<ArtifactStore, 'get'>,
  { rows }: RowRange,
): Promise<unknown[]> {
  return jsonLines(await artifacts.get(rows));
}

function jsonLines(content: Uint8Array): unknown[] {
  const text = Buffer.from(content).toString('utf8');
  return text === '' ? [] : text.split('\n').map((line) => JSON.parse(line) as unknown);
}
