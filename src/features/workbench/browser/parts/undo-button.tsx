import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatItem, formatStaying, listWarnings } from '../../../undo/format/preview';
import { call, change } from '../data/call';
import { usePolled } from '../data/use-polled';
import { Action } from './action';
import { Commands } from './commands';
import { Dialog } from './dialog';
import { Failure } from './failure';

interface UndoButtonProps {
  readonly id: string;
  readonly label?: string;
  /** Gets the id of the task that undoes it. */
  readonly onStart: (undo: string) => void;
}

/** Undoes a completed task or batch, after showing what will be undone and what will stay. */
export function UndoButton({ id, label = 'Undo…', onStart }: UndoButtonProps): JSX.Element {
  const [asks, setAsks] = useState(false);
  const start = async (key: string): Promise<void> => {
    const undo = await change('undo', key, { id });
    setAsks(false);
    onStart(undo.id);
  };
  return (
    <>
      <button type="button" class="danger" onClick={() => setAsks(true)}>
        {label}
      </button>
      {asks && (
        <Dialog title={`Undo ${id}?`} onClose={() => setAsks(false)}>
          <Preview id={id} start={start} />
        </Dialog>
      )}
    </>
  );
}

function Preview({
  id,
  start,
}: {
  readonly id: string;
  readonly start: (key: string) => Promise<void>;
}): JSX.Element {
  const { value: preview, error } = usePolled(() => call('undoPreview', { id }), id);
  if (error !== undefined) return <Failure failure={error} />;
  if (preview === undefined) return <p class="faint">Reading…</p>;
  return (
    <>
      <p>These steps will be undone, in this order:</p>
      <ol>
        {preview.undoes.map(formatItem).map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ol>
      {preview.stays.length > 0 && (
        <>
          <p>These effects stay:</p>
          <ul>
            {preview.stays.map(formatStaying).map((text, index) => (
              <li key={index}>
                <Commands text={text} />
              </li>
            ))}
          </ul>
        </>
      )}
      {listWarnings(preview).map((text) => (
        <p key={text} class="warning">
          {text}
        </p>
      ))}
      <div class="actions">
        <Action kind="danger" run={start}>
          Undo it
        </Action>
      </div>
    </>
  );
}
