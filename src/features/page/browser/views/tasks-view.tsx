/** All tasks: running ones first, then those that ended last. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { TaskSummary } from '../../../../client/task/list-tasks';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { useSettled } from '../data/use-settled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { TaskList } from '../parts/task-list';

const PAGE = 50;
const INTERVAL = 2000;

const FAILED: readonly TaskSummary['status'][] = ['failed', 'terminated', 'timedOut'];

const SHOWN = {
  all: ['All', () => true],
  running: ['Running', ({ status }) => status === 'running'],
  waiting: ['Waiting for you', ({ needsAttention }) => needsAttention !== undefined],
  failed: ['Failed', ({ status }) => FAILED.includes(status)],
  ended: ['Finished', ({ status }) => status !== 'running'],
  batches: ['Batches', ({ kind }) => kind === 'batch'],
} as const satisfies Record<string, readonly [string, (task: TaskSummary) => boolean]>;

export function TasksView(): JSX.Element {
  const [typed, setTyped] = useState('');
  const search = useSettled(typed);
  const [limit, setLimit] = useState(PAGE);
  const [shown, setShown] = useState<keyof typeof SHOWN>('all');
  const { value: latest, error } = usePolled(
    () => call('tasks', { search, limit }),
    `${limit} ${search}`,
    search === '' ? INTERVAL : undefined,
  );
  // While a search runs, the list stays as it is.
  const kept = useRef(latest);
  if (latest !== undefined) kept.current = latest;
  const page = kept.current;
  const tasks = page?.tasks.filter(SHOWN[shown][1]) ?? [];
  return (
    <main>
      <header class="head">
        <h1>Tasks</h1>
        <div class="actions">
          <Link to="/new" class="button primary">
            New task
          </Link>
        </div>
      </header>
      <div class="filters">
        <input
          type="search"
          placeholder="Search goals and ids"
          aria-label="Search tasks"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <div role="group" aria-label="Filter">
          {(Object.keys(SHOWN) as (keyof typeof SHOWN)[]).map((one) => (
            <button key={one} type="button" aria-pressed={one === shown} onClick={() => setShown(one)}>
              {SHOWN[one][0]}
            </button>
          ))}
        </div>
      </div>
      {error !== undefined && <Failure failure={error} />}
      {page === undefined && error === undefined && <p class="faint">Reading…</p>}
      {page !== undefined && tasks.length === 0 && <Empty searched={search !== '' || shown !== 'all'} />}
      <TaskList tasks={tasks} />
      {page?.more === true && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + 4 * PAGE)}>
          Show more
        </button>
      )}
    </main>
  );
}

function Empty({ searched }: { readonly searched: boolean }): JSX.Element {
  if (searched) return <p class="empty">No task matches.</p>;
  return (
    <p class="empty">
      There are no tasks yet. Start one here, or with <code>npx --no-install cadre run "your question"</code>.
    </p>
  );
}
