/** Connects the calls of a row to the journal and to the budget blocks of its range. */
import type { RowCallRecords } from '../../../activities/attempt/scope';
import type { Draws } from '../../../activities/budget/budgets';
import { RowCallStore } from '../../../storage/calls/call-places';
import type { RowChange, RowState } from '../core/row-state';
import type { RangeBlocks } from './range-blocks';
import type { RowJournal } from './row-journal';
import type { StoreRetries } from '../../../activities/attempt/store-retries';
import type { ArtifactStore } from '../../../storage/artifact-store';

/** Returns the change with which a row begins. `earlier`: the row before a retry or an update. */
export function inheritedCalls(earlier: RowState | undefined): RowChange {
  const isNew = earlier?.state.plan === undefined;
  if (isNew) return { facts: { journalsCalls: true } };
  return earlier.facts.journalsCalls ? { facts: { journalsCalls: true }, calls: { ...earlier.calls } } : {};
}

export class RowCalls extends RowCallStore implements RowCallRecords {
  readonly draws: Draws | undefined;

  constructor(
    log: RowJournal,
    store: ArtifactStore,
    isRangeOver: () => boolean,
    blocks?: RangeBlocks,
    readonly storeWaits?: StoreRetries,
  ) {
    super(log, storeWaits?.artifacts(store) ?? store, isRangeOver);
    // A call starts after its entry is durable, and the journal writes the draw before that entry.
    this.draws = blocks?.drawsOf(log, () => this.usesJournal);
  }

  /** Only tasks accept texts, and a row whose calls are in the journal has never been a task. */
  get isSteerable(): boolean {
    return this.log.facts.journalsCalls !== true;
  }
}
