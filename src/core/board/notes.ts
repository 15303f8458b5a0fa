/**
 * The board of a task: the notes that its steps post for each other while they run.
 *
 * 1. The board is a grow-only set. A note's id follows from its author and its value, so a repeated post counts once.
 * 2. A note keeps its position and its room for good. So a reader records only positions, and a retry is refused the
 *    same posts.
 * 3. A withdrawal is not stored. `withdrawal.ts` derives it from the state of the author's step.
 */
import { type Json, isRecord, jsonBytes } from '../values/json';

export const NOTES_MAXIMUM = 500;
export const BOARD_MAXIMUM_BYTES = 128 * 1024;
export const NOTE_MAXIMUM_BYTES = 8 * 1024;
const NAME_MAXIMUM_LENGTH = 200;

/** A note as its task stores it. */
export interface PostedNote {
  readonly id: string;
  readonly step: string;
  readonly agent: string;
  readonly value: Json;
  /** @internal Present if the retry of a row had renewed the step: how often. */
  readonly rerun?: number;
}

/** The state of a board without its values. */
export interface BoardView {
  /** Number of notes, including the withdrawn ones. */
  readonly count: number;
  /** The positions of the withdrawn notes, from 0. */
  readonly withdrawn: readonly number[];
}

/** A board at one moment. */
export interface BoardContent extends Pick<BoardView, 'withdrawn'> {
  /** All notes in the order of their arrival. */
  readonly notes: readonly PostedNote[];
}

/** The connection of an attempt with the board of its task. */
export interface BoardPort {
  /** Resolves when the note is durable. The task may still ignore it. */
  send(note: PostedNote, signal: AbortSignal): Promise<void>;
  /** Returns the board with all notes that were sent before this call. Waits until the task answers. */
  read(signal: AbortSignal): Promise<BoardContent>;
  /** Returns the durable notes that this process has read, without a request. */
  peek(): readonly PostedNote[];
}

/** The result of the query `board`. */
export interface BoardAnswer extends Pick<BoardView, 'withdrawn'> {
  /** The notes after those that the reader has. */
  readonly added: readonly PostedNote[];
  /** Number of the events in the task's history that the answer covers. */
  readonly historyLength: number;
}

/** A full board would otherwise measure each note 500 times in workflow code. */
const sizes = new WeakMap<PostedNote, number>();

function measure(note: PostedNote): number {
  const bytes = sizes.get(note) ?? jsonBytes(note.value);
  sizes.set(note, bytes);
  return bytes;
}

export function hasRoom(notes: readonly PostedNote[], note: PostedNote): boolean {
  const bytes = notes.reduce((sum, one) => sum + measure(one), measure(note));
  return notes.length < NOTES_MAXIMUM && bytes <= BOARD_MAXIMUM_BYTES;
}

export function isNote(candidate: unknown): candidate is PostedNote {
  const { id, step, agent, value } = isRecord(candidate) ? candidate : {};
  const isName = (name: unknown): boolean => typeof name === 'string' && name.length <= NAME_MAXIMUM_LENGTH;
  return [id, step, agent].every(isName) && value !== undefined && jsonBytes(value) <= NOTE_MAXIMUM_BYTES;
}

/** Returns true if the note at `position` was on the board of `view`. */
export function isShown({ count, withdrawn }: BoardView, position: number): boolean {
  return position < count && !withdrawn.includes(position);
}

export function toView({ notes, withdrawn }: BoardContent): BoardView {
  return { count: notes.length, withdrawn };
}
