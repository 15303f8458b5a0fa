import type { JSX } from 'preact';
import { displayMessage } from '../../../../core/naming/display-names';
import { type FailureInfo, fixFor } from '../../../../core/errors/failures';
import type { MessagePart, ThreadMessage } from '../../../../core/thread/message';
import { STOP_REASONS, readStopReason } from '../../../../core/thread/stop-reason';
import { taskPath } from '../data/route';
import { CallSummary } from './call-summary';
import { Failure } from './failure';
import { Link } from './link';
import { LongText } from './long-text';
import { Markdown } from './markdown';
import { Value } from './value';

const OPEN_DATA_LENGTH = 500;

/** One message of a thread. An answer links to the task of its turn. */
export function ChatMessage({ message }: { readonly message: ThreadMessage }): JSX.Element {
  const { role, agent = 'Agent', turn, parts, failure, ui, imported, notice } = message;
  const stopReason = readStopReason(message);
  return (
    <li class={role}>
      <p class="speaker">
        <strong>{role === 'user' ? 'User' : agent}</strong>
        {imported && <span class="faint">imported</span>}
        {role === 'assistant' && !imported && <Link to={taskPath(turn)}>Open the task</Link>}
      </p>
      {notice && (
        <details class="tool">
          <summary>
            Notice of the job <Link to={taskPath(notice.job)}>{notice.name}</Link>: {notice.status}
          </summary>
          <Value value={notice.failure ?? notice.result ?? null} />
        </details>
      )}
      {parts.map((part, index) => (
        <Part key={index} part={part} role={role} turn={imported ? undefined : turn} />
      ))}
      {ui?.parts?.map(({ type, ...part }, index) => (
        <Detail
          key={index}
          name={type}
          value={type === 'reasoning' ? part['text'] : (part['data'] ?? part)}
        />
      ))}
      {ui?.metadata !== undefined && <Detail name="metadata" value={ui.metadata} />}
      {stopReason && <p class="faint">{STOP_REASONS[stopReason]}.</p>}
      {failure !== undefined && <TurnFailure turn={turn} failure={failure} />}
    </li>
  );
}

export function TurnFailure({
  turn,
  failure,
}: {
  readonly turn: string;
  readonly failure: FailureInfo;
}): JSX.Element {
  if (failure.type === 'Cancelled')
    return <p class="faint">Stopped: {displayMessage(failure.message, turn)}</p>;
  // The advice for a failed step is to look at the task, and the answer links to it.
  const fix =
    failure.type === 'StepFailed' ? undefined : fixFor(failure.type, { task: turn, short: failure.short });
  return <Failure failure={{ ...failure, message: displayMessage(failure.message, turn), fix }} />;
}

interface DetailProps {
  readonly name: string;
  readonly value: unknown;
  readonly note?: string;
}

/** Shows a further part of a message. Small data parts are open, and the texts of data parts are not read as Markdown. */
export function Detail({ name, value = null, note }: DetailProps): JSX.Element {
  const isData = name.startsWith('data-');
  return (
    <details class="tool" open={isData && JSON.stringify(value).length <= OPEN_DATA_LENGTH}>
      <summary>
        With <code>{name}</code>
        {note !== undefined && <span class="faint"> ({note})</span>}
      </summary>
      <Value exact={isData} value={value} />
    </details>
  );
}

interface PartProps extends Pick<ThreadMessage, 'role'> {
  readonly part: MessagePart;
  readonly turn: string | undefined;
}

function Part({ part, role, turn }: PartProps): JSX.Element {
  if (part.type === 'text')
    return role === 'user' ? <LongText text={part.text} /> : <Markdown text={part.text} />;
  if (part.type !== 'tool') return <Value value={part} />;
  const { tool, input, output = null, error, undone } = part;
  return (
    <details class="tool">
      <summary>
        <CallSummary turn={turn} tool={tool} error={error} />
        {undone && <span class="warning"> (undone)</span>}
      </summary>
      <Value value={error === undefined ? { input, output } : { input, error }} />
    </details>
  );
}
