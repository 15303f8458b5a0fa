/** The recorded state of a row, computed from its entries in the journal of its range. */
import { type RowEvents, type RowOutcome, type RowRecord, addByAgent, subtractByAgent } from './batch';
import type { BlockNotes } from '../../../core/budget/block-notes';
import { usageMemo } from '../../../core/budget/cost';
import { type RunChange, RunState } from '../../../core/engine/run-state';
import { mustComplete } from '../../../core/event-log/state';
import type { BatchTotals } from '../../../core/task/rows';
import { insertInOrder } from './earlier-journals/unordered-entries';

type Usage = BatchTotals['usage'];

/** Facts about a row that a task's state does not have. `null` removes a fact. */
export interface RowFacts {
  readonly end?: RowRecord | null;
  /** Unique name of the hand-over to a task. Present while the task has the row. */
  readonly handOver?: string | null;
  /** Time in ms since 1970 until which a worker may start the task. */
  readonly startBy?: number;
  /** The last hand-over whose task was seen to exist. */
  readonly started?: string;
  /** Id of the message that sends the row's knowledge to the agents. */
  readonly sharedAs?: string | null;
  /** Cost of steps that have got new keys since. */
  readonly spent?: Usage;
  /** Cost of the row before the failed rows of the batch were started again. */
  readonly counted?: Usage;
  /** Present if the row starts again because of a fault of the whole batch. */
  readonly requeued?: true;
  /** Revision of the input from which the plan was made. Absent for the first input. */
  readonly revision?: number;
  /** Present while the records of the row's calls are in its entries, and not in the artifact store. */
  readonly journalsCalls?: true | null;
  /** Present if the worker ran fewer rows at once because of a local model. */
  readonly hasLocalLimit?: true;
}

export interface RowChange extends RunChange {
  readonly facts?: RowFacts;
  /** New records of calls, by the names that they would have in the artifact store. */
  readonly calls?: Readonly<Record<string, string>>;
  /** New notes about budget blocks. They belong to the range, and do not change the state of the row. */
  readonly blocks?: BlockNotes;
}

/** One line of a journal. */
export interface RowEntry extends RowEvents, Omit<RowChange, 'events'> {
  /** Absent in entries of 0.1.0+2, which have only the start and the end of one step. */
  readonly version?: 2;
}

export class RowState extends RunState {
  facts: RowFacts = {};
  /** The records of the row's calls. Empty unless it has the fact `journalsCalls`. */
  calls: Record<string, string> = {};
  /** Number of characters in {@link calls}, with their names. */
  callsLength = 0;
  /** Kept until the next change, because each heartbeat of a range adds up all its rows. */
  private knownUsage: Usage | undefined;

  constructor(entries: readonly RowEntry[] = []) {
    super();
    for (const entry of entries) this.apply(entry);
  }

  override apply(change: RowChange): void {
    super.apply(change);
    this.knownUsage = undefined;
    if (change.facts !== undefined) this.facts = { ...this.facts, ...change.facts };
    for (const [name, text] of Object.entries(change.calls ?? {})) {
      this.calls[name] = text;
      this.callsLength += name.length + text.length;
    }
    if (change.facts?.journalsCalls === null) [this.calls, this.callsLength] = [{}, 0];
  }

  /** The count to which the row adds. Undefined if it has neither ended nor been handed over. */
  get kind(): RowOutcome['kind'] | undefined {
    return this.facts.end?.kind ?? (this.facts.handOver ? 'task' : undefined);
  }

  /** The whole cost of the row, by agent. */
  get usage(): Usage {
    if (this.knownUsage !== undefined) return this.knownUsage;
    const usage = usageMemo(this.snapshot()) ?? {};
    return (this.knownUsage = this.facts.spent === undefined ? usage : addByAgent(usage, this.facts.spent));
  }

  /** The cost of the row since the failed rows were last started again. */
  get newUsage(): Usage {
    return this.facts.counted === undefined ? this.usage : subtractByAgent(this.usage, this.facts.counted);
  }

  /** True if the row has not ended and may have effects that must be undone or completed. */
  get hasOpenEffects(): boolean {
    return !this.facts.end && (this.state.stack !== undefined || mustComplete(this.state));
  }
}

/** Groups entries by row, in the order in which they apply. */
export function entriesByRow(entries: Iterable<RowEntry>): Map<number, RowEntry[]> {
  const rows = new Map<number, RowEntry[]>();
  for (const entry of entries) {
    const own = rows.get(entry.row) ?? [];
    rows.set(entry.row, own);
    insertInOrder(own, entry);
  }
  return rows;
}
