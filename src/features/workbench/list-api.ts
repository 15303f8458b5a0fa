/** The functions of the page for its charts, and for the reports of rehearsals and of undos by selection. */
import type { CadreCost } from '../../client/budget/cadre-cost';
import type { ExecutionStatus } from '../../client/listing/execution-status';
import type { ModelUsage } from '../../core/budget/usage';
import type { AnyAction, BulkReport } from '../bulk/core/bulk';
import type { Rehearsal } from '../rehearsal/client/rehearsal';
import type { EffectRow } from '../undo/core/effect-rows';
import type { SelectionUndoReport } from '../undo/core/selection-undo';

export interface ListApi {
  days(): Promise<TeamDays>;
  /** `single`: lists the rehearsals of one call instead of the others. */
  rehearsals(request: {
    readonly single: boolean;
    readonly limit: number;
  }): Promise<ReportPage<RehearsalRow>>;
  rehearsal(request: { readonly id: string }): Promise<ShownRehearsal>;
  selectionUndos(request: { readonly limit: number }): Promise<ReportPage<UndoRow>>;
  selectionUndo(request: { readonly id: string }): Promise<SelectionUndoReport>;
  undoEffects(request: {
    readonly id: string;
    readonly offset: number;
    readonly limit: number;
  }): Promise<ShownEffect[]>;
  bulkReports(request: { readonly limit: number }): Promise<ReportPage<BulkRow>>;
  bulkReport(request: { readonly id: string }): Promise<BulkReport<AnyAction>>;
}

/** Long texts in the input are cut. */
export type ShownEffect = EffectRow & { readonly input: string };

export interface TeamDays {
  /** Consecutive days. The last one is today. */
  readonly days: readonly TeamDay[];
  readonly gaps: CostGaps;
}

export interface ShownCost extends CadreCost {
  readonly gaps: CostGaps;
}

/** The tasks that the cost and the charts leave out. */
export interface CostGaps {
  /** Number of running, terminated or unreadable tasks whose cost was not read. */
  readonly unread: number;
  /** Absent if all ended tasks were read. */
  readonly coverage?: Coverage;
}

export interface Coverage {
  /** Tasks that ended before this time are missing. In ms since 1970, and 0 if only deleted or late tasks are unchecked. */
  readonly from: number;
  /** True if the next request reads further tasks. */
  readonly isLoading: boolean;
}

export interface TeamDay {
  /** The day in UTC, such as `2026-11-22`. */
  readonly day: string;
  /** Absent if the day has neither an ended task nor a model call. */
  readonly microUsd?: number;
  /** Number of calls whose cost is an estimate. Absent if there are none. */
  readonly unseen?: number;
  /** Present if a model of that day has no price. */
  readonly unpriced?: true;
  /** Present if tasks of that day were not read. */
  readonly partial?: true;
  readonly ended: number;
  readonly failed: number;
  /** Durations of the completed tasks in ms. Absent if there are none. */
  readonly latency?: { readonly median: number; readonly p95: number };
}

export interface ReportPage<Row> {
  readonly rows: readonly Row[];
  readonly more: boolean;
}

/** `incomplete`: no process works on it, and it has not recorded that all calls are answered. */
export type RehearsalState = 'running' | 'finished' | 'incomplete';

export interface RehearsalRow extends Pick<Rehearsal, 'id' | 'startedAt' | 'calls'> {
  readonly state: RehearsalState | 'unreadable';
  readonly agents: readonly string[];
  /** The usage up to the end of the last run. */
  readonly usage?: readonly ModelUsage[];
}

export interface ShownRehearsal extends Rehearsal {
  readonly state: RehearsalState;
}

export interface UndoRow {
  readonly id: string;
  readonly status: ExecutionStatus;
  readonly startedAt: number;
  /** The selection as flags. Absent if the report was pruned or cannot be read. */
  readonly flags?: string;
}

/** A retry or a cancellation by selection. `startedAt` is the end of its last confirmation. */
export interface BulkRow extends Pick<UndoRow, 'id' | 'startedAt' | 'flags'> {
  /** Absent if the report cannot be read. */
  readonly complete?: boolean;
}
