import { type RowEntry, RowState, entriesByRow } from '../core/row-state';
import type { Journal, JournalPosition } from '../storage/journal';

/** The states of the rows in the journal of one range. A repeated read parses only the new lines. */
export class JournalStates {
  private entries: readonly RowEntry[] = [];
  private position: JournalPosition | undefined;
  private readonly known = new Map<number, { readonly entryCount: number; readonly state: RowState }>();

  /** The caller may change only the states of rows that a task has. Reads must not overlap. */
  async read(journal: Journal): Promise<Map<number, RowState>> {
    const { content, isWhole, end } = await journal.readAfter(this.position);
    if (isWhole) this.known.clear();
    this.entries = (isWhole ? [] : this.entries).concat((content as RowEntry[]).map(omitCalls));
    this.position = end;
    return new Map([...entriesByRow(this.entries)].map(([row, entries]) => [row, this.fold(row, entries)]));
  }

  private fold(row: number, entries: readonly RowEntry[]): RowState {
    const known = this.known.get(row);
    if (known?.entryCount === entries.length) return known.state;
    const state = new RowState(entries);
    if (!state.facts.handOver) this.known.set(row, { entryCount: entries.length, state });
    return state;
  }
}

/** An overview holds the rows of all unfinished ranges at once. Their prompts and answers may not fit in memory. */
export function omitCalls({ calls: _calls, ...entry }: RowEntry): RowEntry {
  return entry;
}
