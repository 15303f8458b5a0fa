/** Describes the notes of a task's board in its log. */
import type { PostedNote } from '../core/board/notes';
import { someOf } from '../core/delegation/call-format';
import type { NoteChanges } from '../core/event-log/note-tracker';
import { displayStep } from '../core/naming/display-names';
import { countOf } from '../core/text/count-of';
import { oneLine } from '../core/text/one-line';
import type { LoggedTaskEvent } from '../core/event-log/projection';

const VALUE_MAXIMUM_LENGTH = 120;

export const NOTE_IGNORED = {
  repeated: 'its step has posted it before',
  tooMany: 'the board is full',
  invalid: 'its format is invalid',
} as const;

/** Returns the start of a note as JSON on one line. The quotes separate a stranger's text from that of the log. */
export function formatNote({ value }: Pick<PostedNote, 'value'>): string {
  return oneLine(JSON.stringify(value), VALUE_MAXIMUM_LENGTH);
}

/** Returns the notes that an event has posted, withdrawn or restored. */
export function listEventNotes(event: LoggedTaskEvent): PostedNote[] {
  const { withdrawnNotes = [], restoredNotes = [] } = event;
  const posted = event.type === 'notePosted' ? [event.note] : [];
  return [...posted, ...withdrawnNotes, ...restoredNotes];
}

/** Returns a phrase for the notes that an event has withdrawn, and one for those that it has restored. */
export function formatNoteChanges({ withdrawnNotes, restoredNotes }: NoteChanges): string[] {
  return [...formatChange(withdrawnNotes, 'withdrawn'), ...formatChange(restoredNotes, 'restored')];
}

function formatChange(notes: readonly PostedNote[] | undefined, change: string): string[] {
  if (notes === undefined) return [];
  const steps = [...new Set(notes.map(({ step }) => step))].map((step) => displayStep(step));
  const verb = notes.length === 1 ? 'was' : 'were';
  return [`${countOf(notes.length, 'note')} of ${someOf(steps)} ${verb} ${change}`];
}
