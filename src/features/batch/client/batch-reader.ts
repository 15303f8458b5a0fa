/** Reads the rows of a batch from the artifact store, at any time and without a worker. */
import type { Client } from '@temporalio/client';
import {
  type BatchInput,
  type RowEvents,
  type RowRange,
  type RowRecord,
  addTotals,
  countRow,
  hasWarnings,
  idOfRow,
  type BatchProgress,
} from '../core/batch';
import { isRemoved, keepsResult } from '../core/row-revisions';
import { lostTask, outcomeOfTask, resumedEvent } from '../core/row-snapshots';
import { RowState } from '../core/row-state';
import { HAND_OVER_MEMO } from '../../../core/naming/names';
import { addUsage } from '../../../core/budget/usage';
import { isOpen, mustComplete } from '../../../core/event-log/state';
import { usageOf } from '../../../core/task/usage';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { type RangeHistory, readHistory } from '../storage/range-history';
import { StoredRange, readInputs, readRanges } from '../storage/stored-range';
import { isNotFound, unlessNotFound } from '../../../client/connection/grpc-status';
import { mapConcurrently } from '../../../util/map-concurrently';
import { type BatchTotals, NO_ROWS, warningCountField, rowTaskId } from '../../../core/task/rows';
import { lastState } from '../../../client/task/last-state';
import { JournalStates, omitCalls } from './journal-states';
import { listResultCompensations } from '../../../core/task/replacement';
import { findCompensation } from '../../../core/saga/compensation-stack';

/** A row that has run some of its steps and has not ended. */
export interface HalfDoneRow {
  /** Number of the row, from 1. */
  readonly row: number;
  /** Steps that have completed and were not undone. */
  readonly completed: readonly string[];
  /** Steps that an undo would compensate. */
  readonly undoable: readonly string[];
  /** True if the pivot may have taken effect. The row can then only be completed. */
  readonly pastPivot: boolean;
  /** True if a task has the row. While the batch runs, the other fields describe the row at the start of that task. */
  readonly inTask: boolean;
}

export type EndedRow = Exclude<RowRecord, { kind: 'task' }>;

/** The rows of a range at one moment. */
export interface RangeRows {
  readonly isFinished: boolean;
  /** The results so far, in the order of the rows. */
  readonly records: readonly RowRecord[];
  /** The rows in the journal, by number, without their calls. Empty if the range is finished. */
  readonly states: ReadonlyMap<number, RowState>;
}

/** All stored data of one row. */
export interface StoredRow {
  readonly row: number;
  readonly input: unknown;
  /** Undefined until the row has ended. */
  readonly record: RowRecord | undefined;
  readonly events: readonly RowEvents[];
  readonly run: RowState;
}

const READ_AT_ONCE = 8;

export class BatchReader {
  /** Unfinished ranges. Their journals fetch only new records from a bucket. */
  private readonly open = new Map<number, StoredRange>();
  private listed: readonly RowRange[] | undefined;

  constructor(
    private readonly temporal: Client,
    private readonly artifacts: ArtifactStore,
    private readonly root: string,
    private readonly input: BatchInput,
  ) {}

  async ranges(): Promise<readonly RowRange[]> {
    return (this.listed ??= await readRanges(this.artifacts, this.input));
  }

  /** Returns the latest records of a range's rows, including removed rows. */
  history(range: number): Promise<RangeHistory> {
    return readHistory(this.stored(range));
  }

  /** Returns the rows of a range, or undefined if it is not finished. */
  async finished(range: number): Promise<RangeRows | undefined> {
    const results = await this.stored(range).results();
    if (results === undefined) return undefined;
    this.open.delete(range);
    const rows = (await this.ranges())[range] as RowRange;
    const present = results.filter(({ row }) => !isRemoved(rows, row));
    return { isFinished: true, records: await this.withTaskResults(present), states: new Map() };
  }

  /** A caller that reads a range again and again passes the same `journal` each time. */
  async rows(range: number, journal = new JournalStates()): Promise<RangeRows> {
    const finished = await this.finished(range);
    if (finished !== undefined) return finished;
    const stored = this.stored(range);
    this.open.set(range, stored);
    const states = await journal.read(stored.journal);
    // A worker deletes the journal when it has finished the range.
    const meanwhile = await this.finished(range);
    if (meanwhile !== undefined) return meanwhile;
    const rows = (await this.ranges())[range] as RowRange;
    const { results, entries } = await readHistory(stored.earlier());
    const isInherited = (row: number): boolean => !states.has(row) && !isRemoved(rows, row);
    for (const [row, before] of entries) {
      if (results.has(row) || !isInherited(row)) continue;
      const halfDone = new RowState(before.map(omitCalls));
      halfDone.apply({ facts: { counted: halfDone.usage } });
      states.set(row, halfDone);
    }
    await this.addLateTasks(range, states);
    const earlier = [...results.values()].filter(({ row }) => isInherited(row));
    const kept = (await this.withTaskResults(earlier)).filter((one) => keepsResult(one, rows, this.input));
    const ended = await this.withTaskResults([...states.values()].flatMap(({ facts }) => facts.end ?? []));
    return { isFinished: false, records: [...kept, ...ended].sort((a, b) => a.row - b.row), states };
  }

  /** Returns undefined for a number that no row has. */
  async row(row: number): Promise<StoredRow | undefined> {
    const ranges = await this.ranges();
    const range = ranges.findIndex(({ first, count }) => row >= first && row < first + count);
    const found = ranges[range];
    if (found === undefined) return undefined;
    const record = (await this.rows(range)).records.find((one) => one.row === row);
    const entries = (await this.history(range)).entries.get(row) ?? [];
    // Until a row of 0.1.0+2 has ended, its journal has steps but no plan.
    const hasStart = entries[0]?.version !== undefined || entries[0]?.events[0]?.type === 'taskStarted';
    return {
      row,
      input: (await readInputs(this.artifacts, found))[row - found.first],
      record,
      events: entries.flatMap(({ at, events }) => (events.length === 0 ? [] : [{ row, at, events }])),
      run: new RowState(hasStart ? entries : []),
    };
  }

  /** Returns the totals of each range, and its rows if it is not finished. */
  overview(): Promise<{ range: number; totals: BatchTotals; states: RangeRows['states'] }[]> {
    const ranges = Array.from({ length: this.input.rangeCount }, (_, range) => range);
    return mapConcurrently(ranges, READ_AT_ONCE, async (range) => {
      const stored = await this.stored(range).totals();
      if (stored?.tasks === 0) return { range, totals: stored, states: new Map() };
      const { isFinished, records, states } = await this.rows(range);
      const usage = isFinished ? ((await this.stored(range).totals())?.usage ?? {}) : {};
      let totals: BatchTotals = {
        ...NO_ROWS,
        ...warningCountField(records.filter(hasWarnings).length),
        usage,
      };
      for (const { kind } of records) totals = countRow(totals, kind, {});
      for (const row of states.values())
        totals = countRow(totals, row.facts.end ? undefined : row.kind, row.newUsage);
      return { range, totals, states };
    });
  }

  async totals(): Promise<BatchTotals> {
    return (await this.overview()).reduce((sum, { totals }) => addTotals(sum, totals), NO_ROWS);
  }

  /** Returns the progress with which a run undoes the half-done rows. Undefined if no range is half-done. */
  async undoProgress(): Promise<BatchProgress | undefined> {
    const ranges = await this.overview();
    const open = ranges
      .filter(({ states }) => states.size > 0)
      .map(({ range, totals }) => ({ range, totals }));
    const totals = ranges.reduce(
      (sum, one) => (one.states.size > 0 ? sum : addTotals(sum, one.totals)),
      NO_ROWS,
    );
    return open.length === 0 ? undefined : { next: this.input.rangeCount, totals, open };
  }

  /** Counts the rows that have effects to undo or complete. If there are none, counts the rows in tasks. */
  async countOpen(): Promise<number> {
    const halfDone = (await this.halfDone()).filter((row) => row.undoable.length > 0 || row.pastPivot);
    return halfDone.length || (await this.totals()).tasks;
  }

  async halfDone(): Promise<HalfDoneRow[]> {
    const rows = (await this.overview()).flatMap(({ states }) => [...states]);
    return rows.flatMap(([row, state]) => halfDoneRow(row, state) ?? []).sort((a, b) => a.row - b.row);
  }

  /** Updates rows whose tasks have continued after the batch stopped. No worker records that until it continues. */
  private async addLateTasks(range: number, states: RangeRows['states']): Promise<void> {
    const inTasks = [...states].filter(([, { facts }]) => facts.handOver && !facts.end);
    if (inTasks.length === 0) return;
    const batch = this.root.slice(0, this.root.lastIndexOf('/'));
    if (
      (await this.temporal.workflow.getHandle(batch).describe().catch(unlessNotFound))?.status.name ===
      'RUNNING'
    )
      return;
    const rows = (await this.ranges())[range] as RowRange;
    const inputs = await readInputs(this.artifacts, rows);
    await mapConcurrently(inTasks, READ_AT_ONCE, async ([row, run]) => {
      const task = rowTaskId(batch, row);
      const found = await this.temporal.workflow.getHandle(task).describe().catch(unlessNotFound);
      if (found?.memo?.[HAND_OVER_MEMO] !== run.facts.handOver) return;
      const state = await lastState(this.temporal, task);
      run.apply({ events: [resumedEvent(state)], facts: isOpen(state.phase) ? {} : { handOver: null } });
      if (state.phase.kind !== 'completed') return;
      const usage = addUsage(...Object.values(run.usage));
      run.apply({
        facts: { end: { row, ...idOfRow(inputs[row - rows.first]), ...outcomeOfTask(state), usage, task } },
      });
    });
  }

  private stored(range: number): StoredRange {
    return this.open.get(range) ?? new StoredRange(this.artifacts, this.root, range, this.input.retries);
  }

  /** Replaces the records that only name a task, if that task has ended. */
  private async withTaskResults(records: readonly RowRecord[]): Promise<readonly RowRecord[]> {
    if (records.every(({ kind }) => kind !== 'task')) return records;
    return mapConcurrently(records, READ_AT_ONCE, async (record): Promise<RowRecord> => {
      if (record.kind !== 'task') return record;
      try {
        const { status } = await this.temporal.workflow.getHandle(record.task).describe();
        if (status.name === 'RUNNING' || status.name === 'CONTINUED_AS_NEW') return record;
        const state = await lastState(this.temporal, record.task);
        return { ...record, ...outcomeOfTask(state), usage: usageOf(state) };
      } catch (error) {
        if (!isNotFound(error)) throw error;
        return { ...record, kind: 'failed', failure: lostTask(record.task) };
      }
    });
  }
}

export function halfDoneRow(
  row: number,
  { facts, state, hasOpenEffects }: RowState,
): HalfDoneRow | undefined {
  const undone = new Set(
    listResultCompensations(state)
      .filter(({ kind }) => kind === 'undone')
      .map(({ step }) => step),
  );
  const stands = (step: string): boolean => !undone.has(step);
  const completed = Object.keys(state.steps).filter(
    (id) => state.steps[id]?.kind === 'completed' && stands(id),
  );
  if (facts.end || (completed.length === 0 && !hasOpenEffects)) return undefined;
  const stack = state.stack?.filter((entry) => findCompensation(state, entry)?.kind !== 'undone');
  const undoable = [...new Set(stack?.map(({ step }) => step))].filter(stands);
  return { row, completed, undoable, pastPivot: mustComplete(state), inTask: Boolean(facts.handOver) };
}
