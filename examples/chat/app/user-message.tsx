import type { ChatMessage } from 'cadre/http';
import { type ReactNode, useState } from 'react';

interface Props {
  message: ChatMessage;
  disabled: boolean;
  edit: (text: string) => void;
}

export function UserMessage({ message, disabled, edit }: Props): ReactNode {
  const [isEditing, setEditing] = useState(false);
  const text = readText(message);

  const save = (form: FormData): void => {
    setEditing(false);
    edit(form.get('text') as string);
  };

  return isEditing ? (
    <form className="editor" action={save}>
      <input name="text" aria-label="New text" defaultValue={text} autoComplete="off" autoFocus required />
      <button type="button" onClick={() => setEditing(false)}>
        Cancel
      </button>
      <button className="primary" disabled={disabled}>
        Save
      </button>
    </form>
  ) : (
    <article className="user">
      <button className="quiet" disabled={disabled} onClick={() => setEditing(true)}>
        Edit
      </button>
      <p className="text">{text}</p>
    </article>
  );
}

export function WaitingMessage({ message }: { message: ChatMessage }): ReactNode {
  return (
    <article className="user waiting">
      <small>Waiting</small>
      <p>{readText(message)}</p>
    </article>
  );
}

function readText({ parts }: ChatMessage): string {
  return parts.map((part) => (part.type === 'text' ? part.text : '')).join('');
}
