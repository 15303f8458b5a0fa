/** The notes of a task's board, the newest first. Notes are untrusted, so they are never rendered as Markdown. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { TaskState } from '../../../../core/event-log/state';
import { type TaskNote, formatNoteCount, listNotes } from '../../../../core/event-log/task-notes';
import { displayAgent, displayStep } from '../../../../core/naming/display-names';
import { oneLine } from '../../../../core/text/one-line';
import { visibleText } from '../data/visible-text';
import { Badge } from './tone';

/** Longer notes need a click. */
const PREVIEW_LENGTH = 300;

interface BoardListProps {
  readonly state: TaskState;
  readonly onSelect: (step: string) => void;
}

export function BoardList({ state, onSelect }: BoardListProps): JSX.Element {
  const notes = useMemo(() => listNotes(state), [state]);
  if (notes === undefined) return <p class="faint">No step has posted a note yet.</p>;
  return (
    <section class="board" aria-label="Board">
      <p class="faint">{formatNoteCount(notes)}</p>
      <ol reversed>
        {notes.toReversed().map((note) => (
          <Note key={note.id} note={note} onSelect={onSelect} />
        ))}
      </ol>
    </section>
  );
}

function formatValue(value: TaskNote['value']): string {
  const isText = typeof value === 'string' && value.trim() !== '';
  return visibleText(isText ? value : JSON.stringify(value));
}

interface NoteProps extends Pick<BoardListProps, 'onSelect'> {
  readonly note: TaskNote;
}

function Note({ note: { step, agent, value, withdrawn }, onSelect }: NoteProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const text = useMemo(() => formatValue(value), [value]);
  const isLong = text.length > PREVIEW_LENGTH;
  const shown = isOpen ? text : oneLine(text, PREVIEW_LENGTH);
  return (
    <li>
      <div class="author">
        <button type="button" class="quiet" onClick={() => onSelect(step)}>
          {displayStep(step)}
        </button>
        {agent !== step && <span class="faint">{displayAgent(agent)}</span>}
        {withdrawn && <Badge tone="undone" text="withdrawn" />}
      </div>
      <pre class="plain">{withdrawn ? <del>{shown}</del> : shown}</pre>
      {(isLong || text.includes('\n')) && (
        <button type="button" class="quiet" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {isOpen ? 'Show less' : 'Show the whole note'}
        </button>
      )}
    </li>
  );
}
