/** The data of an undo by selection. It is stored, so only add fields, and none with the content of a task. */
import type { FixedSelection } from '../../../core/task/selection';
import type { UndoResult } from '../../../core/saga/take-back';
import type { EffectRow, RunRows } from './effect-rows';
import type { UndoEffects, UndoWarning } from './preview';

export type { UndoWarning };

/** Maximum number of tasks, turns and batches in one preview. */
export const SELECTED_MAXIMUM = 20_000;
export const UNDOS_AT_ONCE = { default: 10, maximum: 100 } as const;

/** The tasks, turns and batches that an undo by selection takes back. `undoes` and `stays` count the effects of all. */
export interface SelectionUndoPreview extends UndoEffects {
  /** The id that the undo gets. */
  readonly id: string;
  /** Identifies this list, its team and its selection. */
  readonly token: string;
  readonly selection: FixedSelection;
  /** In the order of the undo, newest first. */
  readonly runs: readonly RunToUndo[];
  /** Tasks, turns and batches that are left alone. */
  readonly left: readonly LeftRun[];
  /** Ids of ended turns that stay, although an earlier turn of their thread is undone. */
  readonly laterTurns: readonly string[];
  /** Ids of forks that stay, and share an effect which the undo removes. */
  readonly forks: readonly string[];
  /** Absent in the previews of earlier releases. */
  readonly warnings?: readonly UndoWarning[];
  /** The token of the first preview, if this one narrows it. The ids of the rows have that token. */
  readonly narrows?: string;
}

/** A new preview. Its rows are read from the tasks, and are not stored. */
export interface PreviewWithEffects extends SelectionUndoPreview {
  /** The effects of `runs` and then those of `left`. Within a run, the newest comes first. */
  readonly effects: readonly EffectRow[];
  readonly warnings: readonly UndoWarning[];
}

export interface SelectedRun {
  readonly id: string;
  /** Ids of the selected maps, rows and jobs that can only be undone through this caller. */
  readonly called?: readonly string[];
  /** Present if only those match the selection. */
  readonly onlyAsCaller?: true;
  /** @internal Absent if it has no effects, and in the previews of earlier releases. */
  readonly rows?: RunRows;
}

export interface RunToUndo extends SelectedRun {
  readonly kind: 'task' | 'turn' | 'batch';
  /** The last run. If the task was resumed, that of its last resume. */
  readonly runId: string;
  /** Number of effects to undo. */
  readonly effects: number;
  /** The jobs of a turn, which are undone with it. */
  readonly jobs?: readonly { readonly id: string; readonly runId: string }[];
  /** Positions in `runs` of those that must be undone first. */
  readonly after: readonly number[];
  /** The positions in `after` of runs that only share an owner. This run starts even if they fail or wait. */
  readonly ownerOnly?: readonly number[];
}

export interface LeftRun extends SelectedRun {
  readonly reason: 'running' | 'undone' | 'nothingToUndo' | 'refused' | 'unreadable';
  /** Present if one of its rows was removed to narrow the preview. The reason is then `refused`. */
  readonly hasRemovedRows?: true;
  readonly message: string;
}

/** `waiting`: for a person, or behind a waiting task in a queue. `held`: a newer run that must be undone first waits or has failed. */
export type RunUndoStatus = 'pending' | 'running' | 'waiting' | 'held' | 'undone' | 'failed';

export interface RunProgress extends Partial<UndoResult> {
  readonly status: RunUndoStatus;
  /** The reason why the run waits, has failed or is held. */
  readonly message?: string;
}

/** The state of an undo by selection. `undone` and `skipped` count steps. */
export interface SelectionUndoReport extends UndoResult {
  readonly id: string;
  /** `undone` only if every run is undone. `cancelled` includes a terminated undo. */
  readonly status: 'notStarted' | 'running' | 'undone' | 'failed' | 'cancelled';
  /** The reason why the whole undo has stopped: an error, or several failures in a row. */
  readonly message?: string;
  /** Number of runs with each status. */
  readonly counts: Readonly<Record<RunUndoStatus, number>>;
  readonly runs: readonly (RunProgress & { readonly id: string })[];
  readonly preview: SelectionUndoPreview;
}

export interface UndoSelectionInput {
  readonly token: string;
  readonly atOnce: number;
}

export interface RoundOutcome {
  /** `waiting`: only people can make progress. `failed`: nothing can start, and some runs are not undone. */
  readonly status: 'running' | 'waiting' | 'undone' | 'failed';
  readonly hasChanged: boolean;
}

/** `start` identifies a start of the workflow. Each start tries the failed and waiting runs once more. */
export type UndoRound = (request: UndoSelectionInput & { readonly start: string }) => Promise<RoundOutcome>;

export function selectionUndoId(token: string): string {
  return `undo-${token}`;
}

/** Returns undefined if `id` cannot be that of an undo by selection. */
export function tokenOfId(id: string): string | undefined {
  return /^undo-([0-9a-f]{20})$/.exec(id)?.[1];
}
