/** All tasks: running ones first, then those that ended last. */
import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import type { TaskSummary } from '../../../../client/task/list-tasks';
import { fixSelection, isEmptySelection } from '../../../../core/task/selection';
import { flagsOfSelection } from '../../../../format/selection-flags';
import type { TaskPage } from '../../api';
import { CopyCommand } from '../changes/copy-command';
import { RangeNote } from '../changes/range-note';
import { SelectionForm, type TypedSelection, findProblem, pickSelection } from '../changes/selection-form';
import { call } from '../data/call';
import { useQueryFields } from '../data/route';
import { usePolled } from '../data/use-polled';
import { useSettled } from '../data/use-settled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { TaskList } from '../parts/task-list';

const PAGE = 50;
const INTERVAL = 2000;
/** Time in ms between two parts of a search. */
const SEARCH_PAUSE = 100;

const FAILED: readonly TaskSummary['status'][] = ['failed', 'terminated', 'timedOut'];

const SHOWN = {
  all: ['All', () => true],
  running: ['Running', ({ status }) => status === 'running'],
  waiting: ['Waiting for you', ({ needsAttention }) => needsAttention !== undefined],
  failed: ['Failed', ({ status }) => FAILED.includes(status)],
  ended: ['Finished', ({ status }) => status !== 'running'],
  batches: ['Batches', ({ kind }) => kind === 'batch'],
} as const satisfies Record<string, readonly [string, (task: TaskSummary) => boolean]>;
const FILTERS = Object.keys(SHOWN) as (keyof typeof SHOWN)[];

export function TasksView(): JSX.Element {
  const [fields, setFields] = useQueryFields();
  const typed = fields['search'] ?? '';
  const search = useSettled(typed);
  const shown = FILTERS.find((one) => one === fields['show']) ?? 'all';
  const selection = pickSelection(fields);
  const isSelected = !isEmptySelection(selection);
  const problem = findProblem(selection);
  const [isOpen, setOpen] = useState(isSelected);
  const [limit, setLimit] = useState(PAGE);
  const [round, setRound] = useState(0);
  const selected = JSON.stringify([selection, round]);
  const unfinished = useRef('');
  const read = async (): Promise<TaskPage | undefined> => {
    if (problem !== undefined) return undefined;
    const asked = `${selected} ${search}`;
    const continues = unfinished.current === asked;
    unfinished.current = asked;
    const found = await call('tasks', { search, selection, limit, continues });
    if (!found.searched?.canContinue && unfinished.current === asked) unfinished.current = '';
    return found;
  };
  // A search or a selection may read all tasks, so it is polled only until it has ended.
  const { value: latest, error } = usePolled<TaskPage | undefined>(
    read,
    `${selected} ${limit} ${search}`,
    search === '' && !isSelected ? INTERVAL : pauseWhileSearching,
  );
  const select = (next: TypedSelection): void => {
    setFields({ ...next, search: typed, show: fields['show'] ?? '' });
    setRound(round + 1);
  };
  // While a search runs, the list stays as it is. The rows of another selection must not appear under its commands.
  const kept = useRef({ selected, page: latest });
  if (kept.current.selected !== selected) kept.current = { selected, page: undefined };
  if (latest !== undefined && error === undefined) kept.current.page = latest;
  const { page } = kept.current;
  const tasks = page?.tasks.filter(SHOWN[shown][1]) ?? [];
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
          placeholder="Search goals and ids"
          aria-label="Search tasks"
          value={typed}
          onInput={({ currentTarget }) => setFields({ ...fields, search: currentTarget.value })}
        />
        <div role="group" aria-label="Filter">
          {FILTERS.map((one) => (
            <button
              key={one}
              type="button"
              aria-pressed={one === shown}
              onClick={() => setFields({ ...fields, show: one === 'all' ? '' : one })}
            >
              {SHOWN[one][0]}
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
        <Empty
          among={page.more ? page.tasks.length : undefined}
          searched={isSelected || search !== '' || shown !== 'all'}
        />
      )}
      <TaskList tasks={tasks} />
      {page?.more === true && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + 4 * PAGE)}>
          Show more
        </button>
      )}
    </main>
  );
}

function pauseWhileSearching(page: TaskPage | undefined): number | undefined {
  return page?.searched?.canContinue ? SEARCH_PAUSE : undefined;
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
        zone is in UTC. Apply again to refresh the list.
      </p>
    </>
  );
}

/** `among`: the number of loaded tasks, if there are more. */
function Empty({
  searched,
  among,
}: {
  readonly searched: boolean;
  readonly among: number | undefined;
}): JSX.Element {
  if (among !== undefined) return <p class="empty">None of the first {among} tasks matches.</p>;
  if (searched) return <p class="empty">No task matches.</p>;
  return (
    <p class="empty">
      There are no tasks yet. Start one here, or with <code>npx --no-install cadre run "your question"</code>.
    </p>
  );
}
