import { useMemo } from 'preact/hooks';
import type { LoggedTaskEvent } from '../../../../core/event-log/projection';
import type { TaskState } from '../../../../core/event-log/state';
import { useTask } from './use-task';

export interface WithUndo {
  readonly state: TaskState;
  /** The log of the undo. Empty if there is none. */
  readonly undoEvents: readonly LoggedTaskEvent[];
}

/** Adds to the last state of a completed task the compensations of its undo, which is the separate task `undoId`. */
export function useUndo(state: TaskState, undoId: string | undefined): WithUndo {
  const undo = useTask(undoId);
  const undoEvents = undo.id === undoId ? undo.events : [];
  const { compensations, savesUndone } = undo.at(undoEvents.length);
  const merged = useMemo(
    () => (compensations ? { ...state, compensations, ...(savesUndone && { savesUndone }) } : state),
    [state, compensations, savesUndone],
  );
  return { state: merged, undoEvents };
}
