/** Reads a range across generations. An update can start a generation before the previous one has finished. */
import type { RowRecord } from '../core/batch';
import { type RowEntry, RowState, entriesByRow } from '../core/row-state';
import type { StoredRange } from './stored-range';

/** The latest records of each row, by its number. A half-done row has entries and no result. */
export interface RangeHistory {
  readonly results: Map<number, RowRecord>;
  readonly entries: Map<number, RowEntry[]>;
}

export async function readHistory(stored: StoredRange | undefined): Promise<RangeHistory> {
  if (stored === undefined) return { results: new Map(), entries: new Map() };
  // The journal comes first, because a worker deletes it after it has stored the results.
  const journal = entriesByRow((await stored.journal.read()) as RowEntry[]);
  const results = await stored.results();
  if (results !== undefined) {
    return {
      results: new Map(results.map((result) => [result.row, result])),
      entries: entriesByRow((await stored.entries()) ?? []),
    };
  }
  const history = await readHistory(stored.earlier());
  for (const [row, entries] of journal) {
    const { end } = new RowState(entries).facts;
    history.entries.set(row, entries);
    if (end) history.results.set(row, end);
    else history.results.delete(row);
  }
  return history;
}
