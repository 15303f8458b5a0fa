/** One thread as a chat. */
import { Fragment, type JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import { formatCost } from '../../../../format/usage';
import { readChatId } from '../../chat-api';
import { call } from '../data/call';
import { chatPath, taskPath } from '../data/route';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { ChatMessage } from '../parts/chat-message';
import { ThreadBadge } from '../parts/thread-badge';
import { ParkedUndos, ThreadQuestions } from '../parts/thread-questions';

const INTERVAL = 2000;
const PAGE = 50;

export function ThreadView({ threadKey: key }: { readonly threadKey: string }): JSX.Element {
  const [limit, setLimit] = useKept(`thread limit ${key}`, PAGE);
  const {
    value: latest,
    error,
    reload,
  } = usePolled(() => call('thread', { key, limit }), `${limit}`, INTERVAL);
  const kept = useRef(latest);
  if (latest !== undefined) kept.current = latest;
  const chat = kept.current;
  useEffect(followEnd, []);
  if (chat === undefined)
    return error === undefined ? <p class="faint">Reading…</p> : <Failure failure={error} />;
  const { id, title, first, state, turns, microUsd, messages, open, more, owner, jobs, questions } = chat;
  const heading = title ?? (first || id);
  const chatId = readChatId(id);
  const showQuestions = (task: string | undefined): JSX.Element => (
    <ThreadQuestions questions={questions.filter((one) => one.task === task)} onAnswer={reload} />
  );
  return (
    <main class="thread">
      <header class="head">
        <p class="trail">
          <Link to="/threads">Threads</Link>
        </p>
        <h1 title={id}>{heading}</h1>
        <p class="trail">
          <ThreadBadge state={state} /> · {countOf(turns, 'ended turn')}
          {microUsd > 0 && ` · ${formatCost([chat])}`}
          {heading !== id && ` · ${id}`}
          {owner !== undefined && ` · owner ${owner}`}
          {chat.tenants.length > 0 && ` · tenant ${chat.tenants.join(', ')}`}
          {chatId !== undefined && (
            <>
              {' '}
              · <Link to={chatPath(chatId)}>Continue the chat</Link>
            </>
          )}
        </p>
      </header>
      {more && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + 2 * PAGE)}>
          Show earlier messages
        </button>
      )}
      <ol class="chat" aria-label="Messages">
        {messages.map((message, index) => {
          const { turn, role } = message;
          const isUnanswered = role === 'user' && !message.imported && messages[index + 1]?.turn !== turn;
          // A queued turn has no task yet.
          const hasTask = turn === open[0] && (state === 'running' || state === 'waiting');
          return (
            <Fragment key={`${turn} ${role} ${message.id}`}>
              <ChatMessage message={message} />
              {isUnanswered && (
                <li class="assistant">
                  <p class="speaker">
                    <ThreadBadge state={hasTask ? state : 'queued'} />
                    {hasTask && <Link to={taskPath(turn)}>Open the task</Link>}
                  </p>
                  {showQuestions(turn)}
                </li>
              )}
            </Fragment>
          );
        })}
      </ol>
      <ParkedUndos threadKey={chat.key} shown={questions} />
      {/* The turn of a notice has no message until it ends. */}
      {messages.every(({ turn }) => turn !== open[0]) && showQuestions(open[0])}
      {jobs.length > 0 && (
        <section aria-label="Jobs">
          <h2>Jobs</h2>
          {jobs.map((job) => (
            <Fragment key={job.id}>
              <p>
                <Link to={taskPath(job.task)}>{job.name}</Link> · {job.status}
              </p>
              {showQuestions(job.task)}
            </Fragment>
          ))}
        </section>
      )}
      {error !== undefined && <Failure failure={error} />}
    </main>
  );
}

/** Keeps the end of the page in view while it grows, unless the reader has scrolled up. Returns the function that stops this. */
function followEnd(): () => void {
  let height = 0;
  const observer = new ResizeObserver(() => {
    if (scrollY + innerHeight >= height - 1) scrollTo(0, document.body.scrollHeight);
    height = document.body.scrollHeight;
  });
  observer.observe(document.body);
  return () => observer.disconnect();
}
