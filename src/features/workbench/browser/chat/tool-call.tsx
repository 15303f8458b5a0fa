/** A call in an answer. The developer approves it here, or types the output of a browser tool. */
import type { JSX } from 'preact';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { call as callServer } from '../data/call';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { jsonProblem } from '../data/json-problem';
import { Action } from '../parts/action';
import { CallSummary } from '../parts/call-summary';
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
    return <Approval key={call.approval.id} chat={chat} call={call} turn={turn} id={call.approval.id} />;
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

function Approval({ chat, call, turn, id }: CallProps & { readonly id: string }): JSX.Element {
  const [reason, setReason] = useKept(`reason ${turn} ${id}`, '');
  // The question also says why the call asks, for example because of untrusted text.
  const { value: questions } = usePolled(
    () => callServer('chatQuestions', { id: chat.id }),
    id,
    QUESTIONS_INTERVAL,
  );
  const asked = questions?.find((one) => 'hash' in one && id === `${one.hash}:${one.step}`);
  const respond = async (approved: boolean): Promise<void> => {
    await chat.addToolApprovalResponse({ id, approved, ...(reason !== '' && { reason }) });
    await chat.sendMessage();
  };
  return (
    <article class="question">
      <h2>
        {asked?.kind === 'question' ? asked.question : `May the tool ${readName(call)} run with this input?`}
      </h2>
      <Value exact value={call.input} />
      <label>
        Reason <span class="faint">(optional)</span>
        <input
          value={reason}
          maxLength={500}
          onInput={({ currentTarget }) => setReason(currentTarget.value)}
        />
      </label>
      <div class="actions">
        <Action kind="primary" subject={`${id} yes`} run={() => respond(true)}>
          Approve
        </Action>
        <Action subject={`${id} no`} run={() => respond(false)}>
          Refuse
        </Action>
      </div>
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
