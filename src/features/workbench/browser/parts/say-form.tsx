import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { SaidMessage } from '../../../../client/task/say';
import { change } from '../data/call';
import { useKept } from '../data/use-kept';
import { Action } from './action';

const STATUS_WORDS: Record<SaidMessage['status'], string> = {
  delivered: 'The agent has the message.',
  queued: 'The agent gets the message when its step continues.',
};

/** A form that sends a text to the model agent of a step. */
export function SayForm({ id, step }: { readonly id: string; readonly step: string }): JSX.Element {
  const [text, setText] = useKept(`say ${id} ${step}`, '');
  const [status, setStatus] = useState<SaidMessage['status']>();
  const send = async (key: string): Promise<void> => {
    setStatus(undefined);
    setStatus((await change('say', key, { id, step, text })).status);
    setText('');
  };
  return (
    <div>
      <label>
        Message to the agent
        <textarea rows={2} value={text} onInput={({ currentTarget }) => setText(currentTarget.value)} />
      </label>
      <div class="actions">
        <Action disabled={text.trim() === ''} run={send}>
          Send to the agent
        </Action>
        <span class="faint" role="status">
          {status && STATUS_WORDS[status]}
        </span>
      </div>
    </div>
  );
}
