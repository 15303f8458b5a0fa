/** One thread as a chat. */
import { Fragment, type JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { countOf } from '../../../../core/count-of';
import { dollars } from '../../../../format/usage';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { ChatMessage } from '../parts/chat-message';
import { ThreadBadge } from '../parts/thread-badge';

const INTERVAL = 2000;
const PAGE = 50;

export function ThreadView({ threadKey: key }: { readonly threadKey: string }): JSX.Element {
  const [limit, setLimit] = useState(PAGE);
  const { value: latest, error } = usePolled(() => call('thread', { key, limit }), `${limit}`, INTERVAL);
  const kept = useRef(latest);
  if (latest !== undefined) kept.current = latest;
  const chat = kept.current;
  // A chat opens at its newest message.
  useEffect(() => scrollTo(0, document.body.scrollHeight), [chat === undefined]);
  if (chat === undefined)
    return error === undefined ? <p class="faint">Reading…</p> : <Failure failure={error} />;
  const { id, title, state, turns, microUsd, messages, open, more, owner, jobs } = chat;
  return (
    <main class="thread">
      <header class="head">
        <p class="trail">
          <Link to="/threads">Threads</Link>
        </p>
        <h1 title={id}>{title ?? id}</h1>
        <p class="trail">
          <ThreadBadge state={state} /> · {countOf(turns, 'ended turn')}
          {microUsd > 0 && ` · ${dollars(microUsd)}`}
          {title !== undefined && ` · ${id}`}
          {owner !== undefined && ` · owner ${owner}`}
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
                </li>
              )}
            </Fragment>
          );
        })}
      </ol>
      {jobs.length > 0 && (
        <section aria-label="Jobs">
          <h2>Jobs</h2>
          {jobs.map((job) => (
            <p key={job.id}>
              <Link to={taskPath(job.task)}>{job.name}</Link> · {job.status}
            </p>
          ))}
        </section>
      )}
      {error !== undefined && <Failure failure={error} />}
    </main>
  );
}
