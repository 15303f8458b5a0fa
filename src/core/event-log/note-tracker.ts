import type { PostedNote } from '../board/notes';
import { readBoard } from '../board/withdrawal';
import type { TaskState } from './state';

/** The notes that an event has withdrawn or restored. */
export interface NoteChanges {
  /** The notes that left the task's board with this event. Absent if there are none. */
  readonly withdrawnNotes?: readonly PostedNote[];
  /** Withdrawn notes that count again from this event on, for example of a reused call. Absent if there are none. */
  readonly restoredNotes?: readonly PostedNote[];
}

/** Finds the events that withdraw and restore notes. A withdrawal is not stored, so it compares consecutive states. */
export class NoteTracker {
  private state: TaskState | undefined;
  /** The ids of the withdrawn notes. */
  private readonly withdrawn = new Set<string>();

  /** Takes the state after each event, and returns the changes of that event, if any. */
  next(state: TaskState): NoteChanges | undefined {
    if (state.board === undefined || state === this.state) return undefined;
    this.state = state;
    const { notes, withdrawn } = readBoard(state);
    if (withdrawn.length === 0 && this.withdrawn.size === 0) return undefined;
    const positions = new Set(withdrawn);
    const withdrawnNotes = notes.filter(({ id }, at) => positions.has(at) && !this.withdrawn.has(id));
    const restoredNotes = notes.filter(({ id }, at) => !positions.has(at) && this.withdrawn.has(id));
    for (const { id } of withdrawnNotes) this.withdrawn.add(id);
    for (const { id } of restoredNotes) this.withdrawn.delete(id);
    return {
      ...(withdrawnNotes.length > 0 && { withdrawnNotes }),
      ...(restoredNotes.length > 0 && { restoredNotes }),
    };
  }
}
