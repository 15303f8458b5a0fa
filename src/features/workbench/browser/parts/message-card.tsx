import type { JSX } from 'preact';
import { change } from '../data/call';
import { jsonProblem } from '../data/json-problem';
import { localTime } from '../data/local-time';
import type { TaskModel } from '../data/task-model';
import { useKept } from '../data/use-kept';
import { Action } from './action';

interface MessageCardProps {
  readonly model: TaskModel;
  readonly name: string;
  readonly until: number | undefined;
}

/** A form that sends the message for which a task waits. */
export function MessageCard({ model, name, until }: MessageCardProps): JSX.Element {
  const [text, setText] = useKept(`message ${model.id} ${name}`, '');
  // The task checks a message after it has arrived.
  const [sent, setSent] = useKept(`sent message ${model.id} ${name}`, '');
  const json = text.trim() || 'null';
  const problem = jsonProblem(json);
  const last = model.events.findLast(
    (event) =>
      (event.type === 'messageArrived' || event.type === 'messageRead' || event.type === 'messageRejected') &&
      event.name === name,
  );
  const isUnread = last?.type === 'messageArrived';
  const send = async (key: string): Promise<void> => {
    await change('send', key, { id: model.id, name, data: JSON.parse(json) as unknown });
    setSent(text);
    setText('');
  };
  return (
    <article class="question" aria-label={`Message ${name}`}>
      <h2>The task waits for the message "{name}"</h2>
      {until !== undefined && <p class="warning">The message is needed by {localTime(until)}.</p>}
      {last?.type === 'messageRejected' && (
        <p class="problem" role="alert">
          The last message was rejected: {last.problem}
        </p>
      )}
      <label>
        Data, as JSON (optional)
        {problem !== undefined && <span class="problem">{problem}</span>}
        <textarea
          class="code"
          rows={2}
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <div class="actions">
        <Action kind="primary" disabled={problem !== undefined || isUnread} run={send}>
          Send the message
        </Action>
        {last?.type === 'messageRejected' && sent !== '' && text === '' && (
          <button type="button" onClick={() => setText(sent)}>
            Edit your last message
          </button>
        )}
        {isUnread && <span class="faint">A message has arrived. The task has not read it yet.</span>}
      </div>
    </article>
  );
}
