/**
 * Keeps the records of unfinished conversations in memory, so that a worker which continues one reads only the new
 * records. Records never change. A journal checks its first entry in the store before it uses the others.
 */
import { scaleToHeap } from '../../util/scale-to-heap';

const MAXIMUM_BYTES = scaleToHeap(64 * 1024 * 1024);
/** Time in ms after which a conversation is dropped. Deleted data must not stay in memory. */
const KEPT_FOR = 10 * 60 * 1000;
/** Approximate memory that a record needs in addition to its content. */
const RECORD_BYTES = 300;

/** The content of records, by name. */
export type KnownRecords = Map<string, Uint8Array>;

export class RecordCache {
  /** The oldest first. */
  private readonly journals = new Map<
    string,
    { records: KnownRecords; bytes: number; timer: NodeJS.Timeout }
  >();
  private bytes = 0;

  constructor(readonly maximumBytes = MAXIMUM_BYTES) {}

  /** Removes the records of a journal from the cache, and returns them. */
  take(journal: string): KnownRecords | undefined {
    const kept = this.journals.get(journal);
    if (kept === undefined) return undefined;
    this.journals.delete(journal);
    this.bytes -= kept.bytes;
    clearTimeout(kept.timer);
    return kept.records;
  }

  keep(journal: string, records: KnownRecords): void {
    this.take(journal);
    let bytes = 0;
    for (const { byteLength } of records.values()) bytes += byteLength + RECORD_BYTES;
    if (bytes > this.maximumBytes) return;
    this.journals.set(journal, {
      records,
      bytes,
      timer: setTimeout(() => this.take(journal), KEPT_FOR).unref(),
    });
    this.bytes += bytes;
    for (const oldest of this.journals.keys()) {
      if (this.bytes <= this.maximumBytes) return;
      this.take(oldest);
    }
  }
}
