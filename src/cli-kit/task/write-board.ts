import { type TaskNote, formatNoteCount } from '../../core/event-log/task-notes';
import { displayAgent, displayStep } from '../../core/naming/display-names';
import { formatNote } from '../../format/notes';
import type { Output } from '../output';

const LATEST_SHOWN = 10;

/** Writes the latest notes of a task's board as a table. Writes nothing for a task without notes. */
export function writeBoard(
  notes: readonly TaskNote[] | undefined,
  output: Output,
  maximum: number = LATEST_SHOWN,
): void {
  if (notes === undefined) return;
  const rows = notes.map((note, position) => [
    String(position + 1),
    displayStep(note.step),
    displayAgent(note.agent),
    note.withdrawn ? 'withdrawn' : 'posted',
    formatNote(note),
  ]);
  output.table([['NOTE', 'STEP', 'AGENT', 'STATE', 'VALUE'], ...rows.slice(-maximum)]);
  const rest = notes.length > maximum ? `. These are the latest ${maximum}, and --json prints all` : '';
  output.line(`  The board has ${formatNoteCount(notes)}${rest}.`);
}
