/** All tasks: running ones first, then those that ended last. */
import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { fixSelection, isEmptySelection } from '../../../../core/task/selection';
import { flagsOfSelection } from '../../../../format/selection-flags';
import type { TaskPage } from '../../api';
import { FILTER_NAMES, TASK_FILTERS } from '../../task-filters';
import { CopyCommand } from '../changes/copy-command';
import { RangeNote } from '../changes/range-note';
import { SelectionForm, type TypedSelection, findProblem, pickSelection } from '../changes/selection-form';
import { localTime } from '../data/local-time';
import { useQueryFields } from '../data/route';
import { useSettled } from '../data/use-settled';
import { useTaskSearch } from '../data/use-task-search';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { TaskList } from '../parts/task-list';

const PAGE = 50;

export function TasksView(): JSX.Element {
  const [fields, setFields] = useQueryFields();
  const typed = fields['search'] ?? '';
  const search = useSettled(typed);
  const shown = FILTER_NAMES.find((one) => one === fields['show']) ?? 'all';
  const selection = pickSelection(fields);
  const isSelected = !isEmptySelection(selection);
  const problem = findProblem(selection);
  const [isOpen, setOpen] = useState(isSelected);
  const limit = /^[1-9]\d{0,4}$/.test(fields['limit'] ?? '') ? Number(fields['limit']) : PAGE;
  const [round, setRound] = useState(0);
  const selected = JSON.stringify([selection, round]);
  const { value: latest, error } = useTaskSearch(
    problem === undefined ? { search, show: shown, selection, limit } : undefined,
    round,
  );
  const select = (next: TypedSelection): void => {
    setFields({ ...next, search: typed, show: fields['show'] ?? '' });
    setRound(round + 1);
  };
  // While a search runs, the list stays as it is. The rows of another selection must not appear under its commands.
  const listed = `${selected} ${shown}`;
  const kept = useRef({ listed, page: latest });
  if (kept.current.listed !== listed) kept.current = { listed, page: undefined };
  if (latest !== undefined && error === undefined) kept.current.page = latest;
  const { page } = kept.current;
  const tasks = page?.tasks ?? [];
  return (
    <main class="task-list">
      <header class="head">
        <h1>Tasks</h1>
        <div class="actions">
          {!isSelected && (
            <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
              Select by…
            </button>
          )}

          <Link to="/new" class="button primary">
            New task
          </Link>
        </div>
      </header>
      <div class="filters">
        <input
          type="search"
          placeholder="Search inputs, ids and errors"
          aria-label="Search tasks"
          value={typed}
          onInput={({ currentTarget }) => setFields({ ...fields, search: currentTarget.value })}
        />
        <div role="group" aria-label="Filter">
          {FILTER_NAMES.map((one) => (
            <button
              key={one}
              type="button"
              aria-pressed={one === shown}
              onClick={() => setFields({ ...fields, show: one === 'all' ? '' : one })}
            >
              {TASK_FILTERS[one].label}
            </button>
          ))}
        </div>
      </div>
      {(isOpen || isSelected) && (
        <section class="card" aria-label="Selection">
          <SelectionForm selection={selection} onSelect={select} />
          {problem !== undefined && (
            <p class="problem" role="alert">
              {problem}.
            </p>
          )}
          {isSelected && problem === undefined && (
            <SelectionCommands
              selection={selection}
              selected={selected}
              isNarrowed={typed !== '' || shown !== 'all'}
            />
          )}
        </section>
      )}
      {error !== undefined && <Failure failure={error} />}
      {page === undefined && error === undefined && problem === undefined && <p class="faint">Reading…</p>}
      {page?.searched && <Searched {...page.searched} more={page.more} hasFailed={error !== undefined} />}
      {page !== undefined && !page.searched && tasks.length === 0 && (
        <Empty searched={isSelected || search !== '' || shown !== 'all'} />
      )}
      {page?.readAt !== undefined && (
        <p class="faint">This search is slow, so the list shows the tasks as of {localTime(page.readAt)}.</p>
      )}
      <TaskList tasks={tasks} />
      {page !== undefined && search !== '' && (
        <p class="faint">
          The search covers ids, and the first 2,000 characters of each field of an input and 200 of an error.
          It does not cover results.
        </p>
      )}
      {page?.more === true && (
        <button
          type="button"
          class="quiet"
          onClick={() => setFields({ ...fields, limit: String(limit + 4 * PAGE) })}
        >
          Show more
        </button>
      )}
    </main>
  );
}

type SearchedProps = NonNullable<TaskPage['searched']> & {
  readonly more: boolean;
  readonly hasFailed: boolean;
};

function Searched({ workflows, canContinue, more, hasFailed }: SearchedProps): JSX.Element {
  return (
    <p class="warning" role="status">
      This list covers only the latest {workflows.toLocaleString('en')} workflows.{' '}
      {!canContinue && !more && 'To search older ones, select them by their start time.'}
      {canContinue && !hasFailed && 'Reading more…'}
    </p>
  );
}

interface SelectionCommandsProps {
  readonly selection: TypedSelection;
  /** Changes whenever the selection is applied. */
  readonly selected: string;
  /** True if the search or the status filter may hide selected tasks. */
  readonly isNarrowed: boolean;
}

function SelectionCommands({ selection, selected, isNarrowed }: SelectionCommandsProps): JSX.Element {
  const flags = flagsOfSelection(selection);
  // A duration must not move with each render.
  const range = useMemo(() => fixSelection(selection, Date.now()), [selected]);
  return (
    <>
      <RangeNote range={range} typed={selection} />
      <CopyCommand label="Estimate a rehearsal" words={['rehearse', ...flags]} />
      <CopyCommand label="Preview an undo" words={['undo', ...flags]} />
      <CopyCommand label="Preview a retry" words={['retry', ...flags]} />
      <CopyCommand label="Preview a cancellation" words={['cancel', ...flags]} />
      {isNarrowed && (
        <p class="warning">
          The commands cover the whole selection, including tasks that the search or the status filter hides.
        </p>
      )}
      <p class="faint">
        Run the commands in the folder of your project. Since and Until limit the start time. A time without a
        zone is in UTC.
      </p>
    </>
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
