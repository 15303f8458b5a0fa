import type { JSX } from 'preact';
import { Action } from '../parts/action';
import { LongText } from '../parts/long-text';
import { isLost } from './draft';
import type { OutgoingMessage } from './send-draft';

interface UnsentMessageProps {
  readonly message: OutgoingMessage;
  /** Undefined while the message cannot be sent. */
  readonly onSend: (() => void) | undefined;
  readonly onEdit: () => void;
}

/** A message that the server has not confirmed. It is sent again with its original context and tenant. */
export function UnsentMessage({ message, onSend, onEdit }: UnsentMessageProps): JSX.Element {
  const { text, files, replaces } = message.draft;
  return (
    <li class="user">
      <p class="speaker">
        <strong class="warning">{replaces === undefined ? 'Not sent' : 'Edit not sent'}</strong>
        <button type="button" class="quiet" onClick={onEdit}>
          Return to the field
        </button>
        {!files.some(isLost) && (
          <Action kind="quiet" disabled={onSend === undefined} run={async () => onSend?.()}>
            Send again
          </Action>
        )}
      </p>
      {files.map((file, index) => (
        <p key={index} class="attachment">
          {file.filename} {isLost(file) && <span class="warning">(lost in the reload)</span>}
        </p>
      ))}
      {text !== '' && <LongText text={text} />}
    </li>
  );
}
