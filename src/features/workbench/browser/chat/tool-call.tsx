/** A call in an answer. The developer approves it here, or types the output of a browser tool. */
import type { JSX } from 'preact';
import type { CardAnswer } from '../../../../core/cards/card';
import type { TaskCards } from '../../client/inbox-api';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { call as callServer } from '../data/call';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { jsonProblem } from '../data/json-problem';
import { Action } from '../parts/action';
import { CallSummary } from '../parts/call-summary';
import { Advice, CardBody } from '../parts/card-body';
import { Failure } from '../parts/failure';
import { Answers } from '../parts/question-card';
import { Value } from '../parts/value';
import { type Call, type Chat, needsOutput } from './open-chat';

interface CallProps {
  readonly chat: Chat;
  readonly call: Call;
  /** The task of the answer. */
  readonly turn: string;
}

interface ToolCallProps extends CallProps {
  /** True if the answer waits for the developer. */
  readonly asks: boolean;
  readonly isUndone: boolean;
}

const QUESTIONS_INTERVAL = 3000;
const VERBS: Readonly<Record<Exclude<Call['state'], 'output-error'>, string>> = {
  'input-streaming': 'Calling',
  'input-available': 'Calling',
  'approval-requested': 'Asked to call',
  'approval-responded': 'Asked to call',
  'output-available': 'Called',
  'output-denied': 'Refused',
};

export function ToolCall({ chat, call, asks, isUndone, turn }: ToolCallProps): JSX.Element {
  if (asks && call.state === 'approval-requested')
    return <Approval key={call.approval.id} chat={chat} turn={turn} id={call.approval.id} />;
  if (asks && needsOutput(call)) return <BrowserOutput chat={chat} call={call} turn={turn} />;
  const { state, input, output, errorText } = call;
  return (
    <details class="tool">
      <summary>
        {state === 'output-error' ? (
          <CallSummary turn={turn} tool={readName(call)} error={errorText} />
        ) : (
          <>
            {VERBS[state]} <code>{readName(call)}</code>
          </>
        )}
        {isUndone && <span class="warning"> (undone)</span>}
      </summary>
      <Value value={omitUndefined({ input, output })} />
    </details>
  );
}

/** Answers through the chat's own route, as an app's page does. That route does not say if another person was first. */
function Approval({ chat, turn, id }: Omit<CallProps, 'call'> & { readonly id: string }): JSX.Element {
  const [reason, setReason] = useKept(`reason ${turn} ${id}`, '');
  const [hash = '', step = ''] = id.split(':');
  const readCard = (): Promise<TaskCards> => callServer('cards', { id: turn, step, hash });
  const { value, error, reload } = usePolled(readCard, id, QUESTIONS_INTERVAL);
  const [card] = value?.cards ?? [];
  const respond = async (_key: string, { answer }: CardAnswer): Promise<void> => {
    if ((await readCard()).closed !== undefined) return reload();
    await chat.addToolApprovalResponse({ id, approved: answer === 'yes', ...(reason !== '' && { reason }) });
    await chat.sendMessage();
  };
  if (value?.closed !== undefined)
    return (
      <div class="outcome warning" role="status">
        <p>{value.closed}.</p>
        <button type="button" class="quiet" onClick={() => location.reload()}>
          Show the rest of the answer
        </button>
      </div>
    );
  if (card === undefined)
    return error ? <Failure failure={error} /> : <p class="faint">Reading the question…</p>;
  // The AI SDK's approvals have only two answers.
  const answers = card.answers?.filter(({ answer }) => answer !== 'always') ?? [];
  return (
    <article class="question" aria-label={card.title}>
      <CardBody card={card} />
      <label>
        Reason <span class="faint">(optional)</span>
        <input
          value={reason}
          maxLength={500}
          onInput={({ currentTarget }) => setReason(currentTarget.value)}
        />
      </label>
      <Answers answers={answers} subject={id} send={respond} />
      <Advice card={card} />
    </article>
  );
}

function BrowserOutput({ chat, call, turn }: CallProps): JSX.Element {
  // The text stays after its button, because the outputs of an answer are sent together with the last one.
  const [text, setText] = useKept(`output ${turn} ${call.toolCallId}`, '');
  const problem = jsonProblem(text);
  const tool = readName(call);
  const respond = async (
    result: { output: unknown } | { state: 'output-error'; errorText: string },
  ): Promise<void> => {
    await chat.addToolOutput({ tool, toolCallId: call.toolCallId, ...result });
    if (!chat.lastMessage?.parts.some(needsOutput)) await chat.sendMessage();
  };
  return (
    <article class="question">
      <h2>What does {tool} return?</h2>
      <p class="faint">Your app runs this tool in the browser. Its input is:</p>
      <Value exact value={call.input} />
      <label>
        Output as JSON, or the text of an error
        <textarea
          class="code"
          rows={2}
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      {text !== '' && problem !== undefined && <p class="hint">Not JSON: {problem}</p>}
      <div class="actions">
        <Action
          kind="primary"
          subject={`${turn} ${call.toolCallId} output`}
          disabled={problem !== undefined}
          run={() => respond({ output: JSON.parse(text) })}
        >
          Return the output
        </Action>
        <Action
          subject={`${turn} ${call.toolCallId} error`}
          disabled={text.trim() === ''}
          run={() => respond({ state: 'output-error', errorText: text })}
        >
          Report an error
        </Action>
      </div>
    </article>
  );
}

function readName(call: Call): string {
  return call.type === 'dynamic-tool' ? call.toolName : call.type.slice('tool-'.length);
}
