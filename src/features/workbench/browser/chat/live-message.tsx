/** One message of a chat, which may still be streaming. */
import type { ComponentChildren, JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { FailureInfo } from '../../../../core/errors/failures';
import { countOf } from '../../../../core/text/count-of';
import { UNFINISHED_TOOL } from '../../../../core/thread/message';
import { STOP_REASONS, readStopReason } from '../../../../core/thread/stop-reason';
import { WAIT_REASONS } from '../../../../core/thread/wait-reason';
import { MICRO } from '../../../../core/budget/usage';
import { formatCost } from '../../../../format/usage';
import { CHAT_ROUTE, type LeftEffects } from '../../chat-api';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Detail, TurnFailure } from '../parts/chat-message';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { LongText } from '../parts/long-text';
import { Markdown } from '../parts/markdown';
import { ThreadBadge } from '../parts/thread-badge';
import { Attachment } from './attachment';
import { StandingEffects } from './left-effects';
import { type Chat, type Message, type Part, type TransientData, isCall } from './open-chat';
import { ToolCall } from './tool-call';

/** The types of the failures that a provider or a limit causes. */
const UNRELATED_TO_CONTEXT = /^(Model|Budget)/;

interface LiveMessageProps {
  readonly chat: Chat;
  readonly message: Message;
  readonly agent: string;
  readonly transient: TransientData | undefined;
  /** The effects that are named below this message. */
  readonly effects: readonly LeftEffects[];
  /** The buttons of the message. */
  readonly children: ComponentChildren;
}

export function LiveMessage({
  chat,
  message,
  agent,
  transient,
  effects,
  children,
}: LiveMessageProps): JSX.Element {
  const { id, role, metadata = {} } = message;
  const { status, tokens = 0, cost = 0, unseen = 0, undone = [], notice, waitsFor } = metadata;
  const stopReason = readStopReason(metadata);
  const asks = status === 'waiting' && message === chat.lastMessage && chat.status === 'ready';
  // The messages of the handler do not have the failure of a turn.
  const { value: failure, error } = usePolled(
    async () => (status === 'failed' ? call('chatFailure', { id: chat.id, turn: id }) : null),
    `${id} ${status === 'failed'}`,
  );
  // Each chunk renders the chat, and only one message has changed.
  const content = useMemo(
    () =>
      message.parts.map((part, index) =>
        isCall(part) ? (
          <ToolCall
            key={index}
            chat={chat}
            call={part}
            turn={id}
            asks={asks}
            isUndone={undone.includes(part.toolCallId)}
          />
        ) : (
          <Content key={index} part={part} role={role} />
        ),
      ),
    [message, asks],
  );
  return (
    <li class={role}>
      <p class="speaker">
        <strong>{role === 'user' ? 'You' : (metadata.agent ?? agent)}</strong>
        {role === 'user' ? children : <Link to={taskPath(id)}>Open the task</Link>}
      </p>
      {notice && (
        <p class="faint">
          Notice of the job <Link to={taskPath(notice.job)}>{notice.name}</Link>: {notice.status}
        </p>
      )}
      {content}
      {Object.entries(transient ?? {}).map(([type, values]) => (
        <Detail
          key={type}
          name={type}
          value={values.length === 1 ? values[0] : values}
          note="transient, not stored"
        />
      ))}
      {status === 'running' && waitsFor && (
        <p class="faint" role="status">
          {WAIT_REASONS[waitsFor]}.
        </p>
      )}
      {stopReason && <p class="faint">{STOP_REASONS[stopReason]}.</p>}
      {failure ? <TurnFailure turn={id} failure={failure} /> : error && <Failure failure={error} />}
      {mayLackContext(chat, message, failure) && (
        <p class="hint">
          The context of this message was empty. If the agent's code or tools read it, that is a likely cause
          of the error. Fill in the context under "Context and undo", and answer again.
        </p>
      )}
      <StandingEffects effects={effects} />
      {role === 'assistant' && (
        <p class="speaker">
          {status === 'running' && <ThreadBadge state={waitsFor === 'operator' ? 'waiting' : 'running'} />}
          {status === 'cancelled' && <span class="warning">Stopped</span>}
          {tokens > 0 && (
            <span>
              {countOf(tokens, 'token')}
              {cost > 0 && ` · ${formatCost([{ microUsd: Math.round(cost * MICRO), unseen }])}`}
            </span>
          )}
          {children}
        </p>
      )}
    </li>
  );
}

/** Returns true if the agent's code or one of its tools has failed, and the developer's message had no context. */
function mayLackContext(
  { messages }: Chat,
  answer: Message,
  failure: FailureInfo | null | undefined,
): boolean {
  const hasError =
    (failure && !UNRELATED_TO_CONTEXT.test(failure.type)) ||
    answer.parts.some(
      (part) =>
        isCall(part) &&
        part.providerExecuted === true &&
        part.state === 'output-error' &&
        part.errorText !== UNFINISHED_TOOL,
    );
  const asked = hasError ? messages[messages.indexOf(answer) - 1] : undefined;
  return asked?.role === 'user' && Object.keys(asked.metadata?.context ?? {}).length === 0;
}

function Content({ part, role }: { readonly part: Part } & Pick<Message, 'role'>): JSX.Element | null {
  if (part.type === 'step-start') return null;
  if (part.type === 'text')
    return role === 'user' ? <LongText text={part.text} /> : <Markdown text={part.text} />;
  if (part.type === 'reasoning') return <Detail name="reasoning" value={part.text} />;
  if (part.type === 'file' && (part.url.startsWith('data:') || part.url.startsWith(`${CHAT_ROUTE}/`)))
    return <Attachment file={part} />;
  return <Detail name={part.type} value={'data' in part ? part.data : part} />;
}
