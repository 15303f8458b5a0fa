/** Everything that has waited a person, over all tasks. The longest wait comes first. */
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { duration } from '../../../../format/units';
import { call, change } from '../data/call';
import { taskPath } from '../data/route';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Action } from '../parts/action';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { QuestionCard } from '../parts/question-card';
import { GoalTitle } from '../parts/task-title';

const PAGE = 50;
const INTERVAL = 3000;

export function InboxView(): JSX.Element {
  const [limit, setLimit] = useKept('inbox limit', PAGE);
  const { value: latest, error, reload } = usePolled(() => call('inbox', { limit }), `${limit}`, INTERVAL);
  // The cards keep typed answers while further ones are read.
  const kept = useRef(latest);
  if (latest !== undefined) kept.current = latest;
  const { items, more = false } = kept.current ?? {};
  return (
    <main class="inbox">
      <header class="head">
        <h1>Waiting for you</h1>
      </header>
      {error !== undefined && <Failure failure={error} />}
      {items?.length === 0 && !more && <p class="empty">Nothing waits for a person.</p>}
      {items?.map((item) => (
        <section key={`${item.task} ${item.step} ${item.kind}`}>
          <p class="trail">
            <Link to={taskPath(item.task)}>
              <GoalTitle goal={item.goal || item.task} />
            </Link>{' '}
            <span>waits for {duration(Math.max(0, Date.now() - item.since))}</span>
          </p>
          {item.kind === 'blocksQueue' ? (
            <article class="question">
              <h2>The task was terminated, and blocks its queue</h2>
              <div class="actions">
                <Action kind="primary" run={(key) => change('resume', key, { id: item.task }).then(reload)}>
                  Complete or undo its steps
                </Action>
              </div>
            </article>
          ) : (
            <QuestionCard task={item.task} question={item} onAnswer={reload} />
          )}
        </section>
      ))}
      {more && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + PAGE)}>
          More tasks are waiting. Show more
        </button>
      )}
    </main>
  );
}
