/** The field for a new or edited message, with its files. */
import type { FileUIPart } from 'ai';
import type { JSX } from 'preact';
import { type Dispatch, type StateUpdater, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Action } from '../parts/action';
import { describeOldEffects } from './describe-old-effects';
import { type Draft, EMPTY_DRAFT, isLost } from './draft';

interface ComposerProps {
  readonly draft: Draft;
  /** True if an edit undoes the turns that it replaces. */
  readonly undo: boolean;
  readonly onChange: Dispatch<StateUpdater<Draft>>;
  /** Undefined while no message can be sent. */
  readonly onSend: (() => void) | undefined;
  /** Undefined if no turn is open. */
  readonly onStop: (() => Promise<void>) | undefined;
}

export function Composer({ draft, undo, onChange, onSend, onStop }: ComposerProps): JSX.Element {
  const { text, files, replaces } = draft;
  const field = useRef<HTMLTextAreaElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState<string>();
  useLayoutEffect(() => field.current?.focus(), [replaces]);
  const lost = files.filter(isLost).map(({ filename }) => filename);
  const send = (text.trim() === '' && files.length === 0) || lost.length > 0 ? undefined : onSend;
  const attach = (event: Event, chosen: FileList | null | undefined): void => {
    if (!chosen?.length) return;
    event.preventDefault();
    setProblem(undefined);
    Promise.all(Array.from(chosen, readFilePart)).then(
      (added) => onChange((now) => addFiles(now, added)),
      (error: Error) => setProblem(error.message),
    );
  };
  // The browser would open a file that is dropped next to the field.
  useLayoutEffect(() => {
    const drop = (event: DragEvent): void => attach(event, event.dataTransfer?.files);
    addEventListener('dragover', allowFiles);
    addEventListener('drop', drop);
    return () => {
      removeEventListener('dragover', allowFiles);
      removeEventListener('drop', drop);
    };
  }, [onChange]);
  return (
    <div class="composer">
      {replaces !== undefined && (
        <p class="hint">
          This edit replaces the message and all later ones. {describeOldEffects(undo)}{' '}
          <button type="button" class="quiet" onClick={() => onChange(EMPTY_DRAFT)}>
            Cancel
          </button>
        </p>
      )}
      {files.map((file, index) => (
        <button
          key={index}
          type="button"
          class="attachment"
          aria-label={`Remove ${file.filename}`}
          onClick={() => onChange({ ...draft, files: files.toSpliced(index, 1) })}
        >
          {file.filename} ×
        </button>
      ))}
      {lost.length > 0 && (
        <p class="problem" role="alert">
          A reload does not keep new files. Attach again or remove: {lost.join(', ')}
        </p>
      )}
      {problem !== undefined && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      <textarea
        ref={field}
        aria-label="Message"
        placeholder="Write a message"
        rows={2}
        value={text}
        onInput={({ currentTarget: { value } }) => onChange((now) => ({ ...now, text: value }))}
        onPaste={(event) => {
          // Office programs also copy a picture of their text.
          if (!event.clipboardData?.getData('text')) attach(event, event.clipboardData?.files);
        }}
        onKeyDown={(event) => {
          if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
          event.preventDefault();
          send?.();
        }}
      />
      <div class="actions">
        <span class="warning">Tools have real effects, and model calls cost money.</span>
        <input
          ref={picker}
          type="file"
          multiple
          hidden
          onChange={(event) => {
            attach(event, event.currentTarget.files);
            event.currentTarget.value = '';
          }}
        />
        <button type="button" onClick={() => picker.current?.click()}>
          Attach files
        </button>
        {onStop && (
          <Action kind="danger" subject="stop" run={onStop}>
            Stop
          </Action>
        )}
        <button type="button" class="primary" disabled={send === undefined} onClick={send}>
          Send
        </button>
      </div>
    </div>
  );
}

/** A file replaces a lost one with its name. */
function addFiles(draft: Draft, added: readonly FileUIPart[]): Draft {
  const kept = draft.files.filter(
    (file) => !isLost(file) || added.every(({ filename }) => filename !== file.filename),
  );
  return { ...draft, files: [...kept, ...added] };
}

function allowFiles(event: DragEvent): void {
  if (event.dataTransfer?.types.includes('Files')) event.preventDefault();
}

function readFilePart(file: File): Promise<FileUIPart> {
  const mediaType = file.type || 'application/octet-stream';
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.addEventListener('load', () =>
      resolve({ type: 'file', filename: file.name, mediaType, url: reader.result as string }),
    );
    reader.addEventListener('error', () =>
      reject(new Error(`Cannot read ${file.name}: ${reader.error?.message}`)),
    );
    reader.readAsDataURL(file);
  });
}
