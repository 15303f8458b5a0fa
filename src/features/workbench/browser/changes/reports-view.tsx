/** The lists of rehearsals and of commands with a selection, or the report of one. */
import type { ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import { parseBulkId } from '../../../bulk/core/bulk';
import { formatCost } from '../../../rehearsal/format/cost';
import { tokenOfId } from '../../../undo/core/selection-undo';
import type { BulkRow, RehearsalRow, ReportPage } from '../../list-api';
import { call } from '../data/call';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { ShortTime } from '../parts/short-time';
import { Badge, summaryLook } from '../parts/tone';
import { BulkReportView } from './bulk-report';
import { REHEARSAL_TONES, RehearsalReport } from './rehearsal-report';
import { UndoReport } from './undo-report';
import { WholeWords } from './whole-words';

const INTERVAL = 4000;
const FIRST = 10;
const MORE = 50;

export function ReportsView({ id }: { readonly id: string | undefined }): JSX.Element {
  const [showsSingle, setShowsSingle] = useKept('reports of single tasks', false);
  const bulk = parseBulkId(id ?? '');
  if (id !== undefined && bulk) return <BulkReportView key={id} id={id} action={bulk.action} />;
  if (id !== undefined)
    return tokenOfId(id) ? <UndoReport key={id} id={id} /> : <RehearsalReport key={id} id={id} />;
  return (
    <main class="reports">
      <header class="head">
        <h1>Reports</h1>
      </header>
      <h2>Rehearsals</h2>
      <ReportList
        read={(limit) => call('rehearsals', { single: false, limit })}
        empty="None yet. `cadre rehearse` tries changed agents on recorded calls, without effects."
      >
        {renderRehearsal}
      </ReportList>
      <details open={showsSingle} onToggle={({ currentTarget }) => setShowsSingle(currentTarget.open)}>
        <summary>Tries of a single call</summary>
        {showsSingle && (
          <ReportList read={(limit) => call('rehearsals', { single: true, limit })} empty="None yet.">
            {renderRehearsal}
          </ReportList>
        )}
      </details>
      <h2>Undos by selection</h2>
      <ReportList
        read={(limit) => call('selectionUndos', { limit })}
        empty="None has started. Select tasks in their list to get the `cadre undo` command."
      >
        {(undo) => (
          <>
            <Badge {...summaryLook(undo)} />
            <span class="goal">
              Undo{' '}
              <code>
                <WholeWords text={undo.flags ?? ''} />
              </code>
            </span>
          </>
        )}
      </ReportList>
      <h2>Retries, cancellations, dismissals and acceptances by selection</h2>
      <ReportList
        read={(limit) => call('bulkReports', { limit })}
        empty="None yet. Select tasks in their list to get the `cadre retry` and `cadre cancel` commands."
      >
        {renderBulk}
      </ReportList>
    </main>
  );
}

const BULK_VERBS = { retry: 'Retry', cancel: 'Cancel', dismiss: 'Dismiss', accept: 'Accept' } as const;

function renderBulk({ id, flags = '', complete }: BulkRow): JSX.Element {
  const bulk = parseBulkId(id);
  const text = complete === undefined ? 'unreadable' : complete ? 'complete' : 'incomplete';
  return (
    <>
      <Badge tone={complete ? 'done' : 'bad'} text={text} />
      <span class="goal">
        {bulk && BULK_VERBS[bulk.action]}{' '}
        <code>
          <WholeWords text={flags} />
        </code>
      </span>
    </>
  );
}

function renderRehearsal({ state, calls, agents, usage }: RehearsalRow): JSX.Element {
  return (
    <>
      <Badge tone={REHEARSAL_TONES[state]} text={state} />
      <span class="goal">
        {state === 'unreadable' ? 'Rehearsal' : countOf(calls, 'model call')}
        {agents.length > 0 && ` of ${agents.join(', ')}`}
        {usage && <span class="faint"> · {formatCost(usage)}</span>}
      </span>
    </>
  );
}

interface ReportListProps<Row> {
  readonly read: (limit: number) => Promise<ReportPage<Row>>;
  readonly empty: string;
  readonly children: (row: Row) => ComponentChildren;
}

function ReportList<Row extends Pick<RehearsalRow, 'id' | 'startedAt'>>({
  read,
  empty,
  children,
}: ReportListProps<Row>): JSX.Element {
  const [limit, setLimit] = useState(FIRST);
  const { value, error } = usePolled(() => read(limit), String(limit), INTERVAL);
  const kept = useRef(value);
  if (value !== undefined) kept.current = value;
  const page = kept.current;
  return (
    <>
      {error !== undefined && <Failure failure={error} />}
      {page === undefined && error === undefined && <p class="faint">Reading…</p>}
      {page?.rows.length === 0 && (
        <p class="faint">
          <Commands text={empty} />
        </p>
      )}
      <ul class="tasks">
        {page?.rows.map((row) => (
          <li key={row.id}>
            <Link to={`/reports/${row.id}`} class="task-row">
              {children(row)}
              <span class="faint id">{row.id}</span>
              <ShortTime at={row.startedAt} />
            </Link>
          </li>
        ))}
      </ul>
      {page?.more && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + MORE)}>
          Show more
        </button>
      )}
    </>
  );
}
