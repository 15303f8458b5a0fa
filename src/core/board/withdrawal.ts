/** Decides which notes count: a note counts as long as its author's work counts. A reused call brings its notes back. */
import { callStep, willBeDiscarded } from '../delegation/call-tree';
import { type TaskState, actorOf, planStep, stepState } from '../event-log/state';
import { findCompensation } from '../saga/compensation-stack';
import type { BoardContent, PostedNote } from './notes';

/** Returns all notes of a task, and the positions of the withdrawn ones. */
export function readBoard(state: TaskState): BoardContent {
  const { board: notes = [] } = state;
  // A step may have hundreds of notes.
  const verdicts = new Map<string, boolean>();
  const isWithdrawn = (note: PostedNote): boolean => {
    const key = `${note.step} ${note.agent} ${note.rerun}`;
    const verdict = verdicts.get(key) ?? (!isByCurrentAuthor(state, note) || isGivenUp(state, note.step));
    verdicts.set(key, verdict);
    return verdict;
  };
  return { notes, withdrawn: notes.flatMap((note, position) => (isWithdrawn(note) ? [position] : [])) };
}

/** Returns the notes of the steps that a fork shares with its original. The other steps post theirs again. */
export function listForkedNotes(original: TaskState, fork: TaskState): PostedNote[] | undefined {
  const kept = (original.board ?? [])
    .filter((note) => isByCurrentAuthor(original, note) && stepState(fork, note.step).kind === 'completed')
    .filter(({ step }) => !isUndone(original, step))
    .map(({ rerun: _rerun, ...note }) => note);
  return kept.length === 0 ? undefined : kept;
}

export function countReruns({ reruns = {} }: TaskState, step: string): number | undefined {
  return Object.hasOwn(reruns, step) ? reruns[step] : undefined;
}

/** Returns false if another agent has taken the step over, or if the retry of a row has dropped or renewed it. */
function isByCurrentAuthor(state: TaskState, { step, agent, rerun }: PostedNote): boolean {
  const planned = planStep(state, step);
  return planned !== undefined && actorOf(state, planned) === agent && countReruns(state, step) === rerun;
}

/** Returns true if the task no longer counts on the step, or on a caller above it. */
function isGivenUp(state: TaskState, step: string): boolean {
  const now = stepState(state, step);
  const isSkipped = now.kind === 'completed' && now.skipped !== undefined;
  if (now.kind === 'cancelled' || isSkipped) return true;
  if (willBeDiscarded(state, step) || isUndone(state, step)) return true;
  const caller = callStep(state, step)?.call?.by;
  return caller !== undefined && isGivenUp(state, caller);
}

/** Returns true from the start of the step's compensation. */
function isUndone(state: TaskState, step: string): boolean {
  const planned = planStep(state, step);
  return (
    planned !== undefined && findCompensation(state, { step, agent: actorOf(state, planned) }) !== undefined
  );
}
