/** The board of a task as its readers see it: the client, the command line, the workbench and the Web UI. */
import { readBoard } from '../board/withdrawal';
import { countOf } from '../text/count-of';
import type { Json } from '../values/json';
import type { TaskState } from './state';

/** A note on the board of a task. Treat its value as untrusted. */
export interface TaskNote {
  readonly id: string;
  readonly step: string;
  readonly agent: string;
  readonly value: Json;
  /** True if the note does not count, because its step has failed, or was cancelled, replaced, discarded or undone. */
  readonly withdrawn: boolean;
}

/** Returns all notes in the order of their arrival, or undefined if no step has posted one. */
export function listNotes(state: TaskState): TaskNote[] | undefined {
  if (state.board === undefined) return undefined;
  const board = readBoard(state);
  const withdrawn = new Set(board.withdrawn);
  return board.notes.map(({ id, step, agent, value }, position) => ({
    id,
    step,
    agent,
    value,
    withdrawn: withdrawn.has(position),
  }));
}

/** Returns text such as `5 notes, 2 withdrawn`. */
export function formatNoteCount(notes: readonly TaskNote[]): string {
  const all = countOf(notes.length, 'note');
  const { length } = notes.filter(({ withdrawn }) => withdrawn);
  return length === 0 ? all : `${all}, ${length} withdrawn`;
}
