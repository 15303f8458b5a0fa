/** The messages of a chat, its open questions, and the field for the next message. */
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { parseJson, valueAt } from '../../../../core/values/json';
import type { ChatJob } from '../../../thread/transport/protocol';
import type { ChatAgent } from '../../chat-api';
import { call } from '../data/call';
import { taskPath, threadPath } from '../data/route';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Action } from '../parts/action';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { RunAloneLink } from '../parts/run-alone-link';
import { ParkedUndos, ThreadQuestions } from '../parts/thread-questions';
import { Composer } from './composer';
import { describeOldEffects } from './describe-old-effects';
import { type Draft, EMPTY_DRAFT, omitFileContent, prependDrafts, restoreFiles, toDraft } from './draft';
import { useLeftEffects } from './left-effects';
import { LiveMessage } from './live-message';
import { type Message, type OpenChat, readText, transport } from './open-chat';
import type { OutgoingMessage, TurnSettings } from './send-draft';
import { UnsentMessage } from './unsent-message';
import { useOutbox } from './use-outbox';

const QUESTIONS_INTERVAL = 1500;
const SLOW_SEND = 4000;

interface ConversationProps {
  readonly open: OpenChat;
  readonly agent: ChatAgent;
  readonly settings: TurnSettings;
  /** Present if the settings are invalid. */
  readonly problem: string | undefined;
}

export function Conversation({
  open: { chat, key, more, transient },
  agent,
  settings,
  problem,
}: ConversationProps): JSX.Element {
  const [jobs, setJobs] = useState<readonly ChatJob[]>([]);
  const [waiting, setWaiting] = useState<readonly Message[]>([]);
  const [next, setNext] = useKept(`chat ${chat.id}`, EMPTY_DRAFT, omitFileContent);
  const [edit, setEdit] = useKept(`chat edit ${chat.id}`, EMPTY_DRAFT, omitFileContent);
  // The next message returns to the field after an edit.
  const [draft, setDraft] =
    edit.replaces === undefined ? [next, setNext] : [restoreFiles(edit, chat.messages), setEdit];
  const outbox = useOutbox(chat, waiting);
  const [refusal, setRefusal] = useState<Error>();
  const scroller = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const unfollow = transport.follow(chat, { onJobs: setJobs, onWaiting: setWaiting });
    if (chat.messages.length > 0) void chat.resumeStream();
    return () => {
      unfollow();
      void chat.stop();
    };
  }, [chat]);

  const { id, messages, lastMessage: last, error } = chat;
  const { status, waitsFor, waitsForOperator = false } = last?.metadata ?? {};
  const isBusy = chat.status === 'submitted' || chat.status === 'streaming';
  const isOpen = isBusy || status === 'waiting' || status === 'running' || waiting.length > 0;
  const canSend = ({ replaces }: Draft): boolean =>
    !(isBusy && replaces !== undefined) && problem === undefined && agent.obstacle === undefined;
  // After an approval or the output of a tool, the last message is the earlier part of the answer.
  const hasNoAnswer = chat.status === 'submitted' || last?.role === 'user' || last?.parts.length === 0;
  const effects = useLeftEffects(chat, isBusy);
  const mayAsk = isBusy || jobs.length > 0;
  const { value: questions = [], reload } = usePolled(
    async () => (mayAsk ? call('chatQuestions', { id }) : []),
    `${mayAsk} ${waitsForOperator}`,
    QUESTIONS_INTERVAL,
  );
  // Approvals and browser tools of the turn are parts of its answer.
  const cards = questions.filter(
    ({ task, kind }) => kind === 'parked' || waitsForOperator || !task.startsWith('turn-'),
  );

  const send = async (message: OutgoingMessage): Promise<boolean> => {
    setRefusal(undefined);
    scroller.current?.scrollTo(0, 0);
    const refused = await outbox.send(message);
    if (refused !== undefined) setRefusal(refused);
    return refused === undefined;
  };

  const toOutgoing = (sent: Draft): OutgoingMessage => ({
    id: sent.replaces ?? chat.generateId(),
    draft: sent,
    settings,
  });

  const returnToField = ({ id: messageId, draft: unsent }: OutgoingMessage): void => {
    outbox.remove(messageId);
    if (unsent.replaces === undefined) setNext((now) => prependDrafts([unsent], now));
    else setEdit(unsent);
  };

  const sendField = async (): Promise<void> => {
    const message = toOutgoing(draft);
    setDraft(EMPTY_DRAFT);
    if (await send(message)) return;
    // A refused message stays in the outbox if the person has begun another one.
    setDraft((now) => {
      if (now !== EMPTY_DRAFT) return now;
      outbox.remove(message.id);
      return draft;
    });
  };

  const stop = async (): Promise<void> => {
    await transport.cancel(id);
    const withdrawn = waiting.filter(({ metadata }) => metadata?.notice === undefined);
    setDraft((now) => prependDrafts(withdrawn.map(toDraft), now));
  };

  return (
    <div class="chat-pane">
      <div class="chat-scroller" ref={scroller}>
        <div>
          <header>
            <h1>{agent.name}</h1>
            <p class="faint">{agent.description}</p>
            {more && <Link to={threadPath(key)}>Read the earlier messages</Link>}
          </header>
          {messages.length === 0 && agent.obstacle === undefined && (
            <p class="empty">
              Send a message to try this agent. Each answer links to its task, which shows what the agent did.
            </p>
          )}
          {agent.obstacle !== undefined && (
            <div class="empty" role="status">
              <p>
                <Commands text={agent.obstacle} />
              </p>
              <RunAloneLink agent={agent.name} />
            </div>
          )}
          <ol class="chat" aria-label="Messages">
            {messages.map((message, index) => {
              const asked = messages[index - 1];
              return (
                <LiveMessage
                  key={message.id}
                  chat={chat}
                  message={message}
                  agent={agent.name}
                  transient={transient.get(message.id)}
                  effects={effects.filter(({ shownAt = last?.id }) => shownAt === message.id)}
                >
                  {outbox.pending.includes(message.id) && <span class="faint">Sending…</span>}
                  {message.role === 'user' && (
                    <button
                      type="button"
                      class="quiet"
                      disabled={isBusy}
                      onClick={() => setEdit(toDraft(message))}
                    >
                      Edit
                    </button>
                  )}
                  {message === last && message.role === 'assistant' && asked?.role === 'user' && !isOpen && (
                    <span class="answer-again">
                      {describeOldEffects(settings.undo)}
                      <Action
                        kind="quiet"
                        subject={`${message.id} again`}
                        disabled={!canSend(draft)}
                        run={() => send(toOutgoing(toDraft(asked)))}
                      >
                        Answer again
                      </Action>
                    </span>
                  )}
                </LiveMessage>
              );
            })}
            {outbox.unsent.map((unsent) => {
              const message = { ...unsent, draft: restoreFiles(unsent.draft, messages) };
              return (
                <UnsentMessage
                  key={`unsent ${message.id}`}
                  message={message}
                  onSend={canSend(message.draft) ? () => void send(message) : undefined}
                  onEdit={() => returnToField(message)}
                />
              );
            })}
          </ol>
          {isBusy && !waitsFor && hasNoAnswer && <Sending isPending={outbox.pending.length > 0} />}
          {waiting.map((message) => (
            <p key={message.id} class="faint" role="status">
              {outbox.pending.includes(message.id) ? 'Sending' : 'Waiting for its turn'}: {readText(message)}
            </p>
          ))}
          {jobs.map((job) => (
            <p key={job.id} class="faint">
              The job <Link to={taskPath(job.id)}>{job.name}</Link> is {job.status}.
            </p>
          ))}
          <ThreadQuestions questions={cards} onAnswer={reload} />
          <ParkedUndos threadKey={key} shown={cards} />
          {refusal && <Failure failure={{ type: 'The message failed.', message: readError(refusal) }} />}
          {error && status !== 'failed' && (
            <>
              <Failure failure={{ type: 'The answer was interrupted.', message: readError(error) }} />
              <button type="button" onClick={() => void chat.resumeStream()}>
                Reconnect
              </button>
            </>
          )}
        </div>
      </div>
      {problem !== undefined && (
        <p class="failure" role="alert">
          <Commands text={problem} />
        </p>
      )}
      <Composer
        draft={draft}
        undo={settings.undo}
        onChange={setDraft}
        onSend={canSend(draft) ? () => void sendField() : undefined}
        onStop={isOpen ? stop : undefined}
      />
    </div>
  );
}

/** The chat handler refuses a request with a text, and the page's server with JSON. */
function readError({ message }: Error): string {
  const inner = valueAt(parseJson(message, null), ['error', 'message']);
  return typeof inner === 'string' ? inner : message;
}

/** After a save with an error, messages wait for a worker, and only the terminal says why. */
function Sending({ isPending }: { readonly isPending: boolean }): JSX.Element {
  const [isSlow, setIsSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setIsSlow(true), SLOW_SEND);
    return () => clearTimeout(timer);
  }, []);
  const state = isPending ? 'The server has not accepted the message yet.' : 'There is no answer yet.';
  return (
    <p class="faint" role="status">
      {isSlow
        ? `${state} If that lasts, check the worker's terminal for an error.`
        : 'Waiting for the answer…'}
    </p>
  );
}
