/** The recent threads: active ones first, then those whose last turn ended last. */
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import { formatCost } from '../../../../format/usage';
import type { ThreadSummary } from '../../api';
import { call } from '../data/call';
import { threadPath } from '../data/route';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { useSettled } from '../data/use-settled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { ThreadBadge } from '../parts/thread-badge';
import { ShortTime } from '../parts/short-time';

const PAGE = 25;
const INTERVAL = 5000;

export function ThreadsView(): JSX.Element {
  const [typed, setTyped] = useKept('threads search', '');
  const [limit, setLimit] = useKept('threads limit', PAGE);
  const [typedTenant, setTenant] = useKept('threads tenant', '');
  const [typedOwner, setOwner] = useKept('threads owner', '');
  const filter = {
    id: useSettled(typed),
    tenant: useSettled(typedTenant.trim()),
    owner: useSettled(typedOwner.trim()),
  };
  const { value: latest, error } = usePolled(
    () => call('threads', { ...filter, limit }),
    JSON.stringify([filter, limit]),
    INTERVAL,
  );
  const kept = useRef(latest);
  if (latest !== undefined) kept.current = latest;
  const page = kept.current;
  return (
    <main>
      <header class="head">
        <h1>Threads</h1>
      </header>
      <div class="filters">
        <input
          type="search"
          placeholder="Find a thread by its exact id"
          aria-label="Id of a thread"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <input
          type="search"
          placeholder="Tenant"
          aria-label="Tenant"
          value={typedTenant}
          onInput={({ currentTarget }) => setTenant(currentTarget.value)}
        />
        <input
          type="search"
          placeholder="Owner"
          aria-label="Owner"
          value={typedOwner}
          onInput={({ currentTarget }) => setOwner(currentTarget.value)}
        />
      </div>
      {error !== undefined && <Failure failure={error} />}
      {page === undefined && error === undefined && <p class="faint">Reading…</p>}
      {latest?.threads.length === 0 && !latest.more && (
        <Empty searched={Object.values(filter).some(Boolean)} />
      )}
      <ul class="tasks">
        {page?.threads.map((thread) => (
          <li key={thread.key}>
            <ThreadRow thread={thread} />
          </li>
        ))}
      </ul>
      {page?.searched !== undefined && (
        <p class="faint">These are the threads of the latest {page.searched.toLocaleString('en')} turns.</p>
      )}
      {page?.more === true && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + 2 * PAGE)}>
          Show more
        </button>
      )}
    </main>
  );
}

function ThreadRow({ thread }: { readonly thread: ThreadSummary }): JSX.Element {
  const { id, title, owner, tenants, first, key, state, turns, last, microUsd, at } = thread;
  const heading = title ?? (first || id);
  return (
    <Link to={threadPath(key)} class="task-row">
      <ThreadBadge state={state} />
      <span class="goal">
        <span class="name">{heading}</span>
      </span>
      <span class="faint id">
        <span class="task-labels">
          {Object.entries({ owner, tenant: tenants.join(', ') }).map(
            ([name, value]) =>
              value && (
                <span key={name}>
                  {name} <bdi>{value}</bdi>
                </span>
              ),
          )}
          <span>{[id, last].filter((text) => text !== heading && text !== '').join(' · ')}</span>
        </span>
      </span>
      <span class="faint cost">{microUsd === 0 ? '' : formatCost([thread])}</span>
      <span class="faint took">{turns > 0 && countOf(turns, 'turn')}</span>
      {at !== undefined && <ShortTime at={at} />}
    </Link>
  );
}

function Empty({ searched }: { readonly searched: boolean }): JSX.Element {
  if (searched) return <p class="empty">No thread matches.</p>;
  return (
    <p class="empty">
      There are no recent threads. <Link to="/chat">Chat with an agent</Link> to start one.
    </p>
  );
}
