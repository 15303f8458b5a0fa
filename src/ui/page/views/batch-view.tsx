/** A batch: its progress, its cost, and its half-done and failed rows. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { totalOf } from '../../../core/usage';
import { rowTaskId } from '../../../core/batch';
import { PAUSE_ADVICE, changesWords, restWords } from '../../../words/batch-start-words';
import { continueAdvice } from '../../../words/rows-words';
import { dollars } from '../../../words/usage-words';
import type { TaskFacts } from '../../api';
import { call } from '../data/call';
import { go, taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { CancelButton } from '../parts/cancel-button';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { HalfDoneRows } from '../parts/half-done-rows';
import { Link } from '../parts/link';
import { TaskList } from '../parts/task-list';
import { Badge, summaryLook } from '../parts/tone';

const INTERVAL = 5000;
const ROWS_SHOWN = 100;

interface BatchViewProps {
  readonly id: string;
  readonly facts: TaskFacts & { readonly batch: NonNullable<TaskFacts['batch']> };
}

export function BatchView({ id, facts }: BatchViewProps): JSX.Element {
  const { batch, webUi } = facts;
  const { rows, completed, failed, tasks, status, paused, changes } = batch;
  const ended = completed + failed;
  const stopped = status !== 'running' && status !== 'completed';
  const { tokens, microUsd } = totalOf(Object.values(batch.usage).flat());
  const [row, setRow] = useState('');
  return (
    <main>
      <header class="head">
        <p class="trail">
          <Link to="/">Tasks</Link> / {id}
        </p>
        <h1>{id}</h1>
        <p>
          {paused ? <Badge tone="idle" text="paused" /> : <Badge {...summaryLook({ status })} />}
          {webUi !== undefined && (
            <a href={webUi} target="_blank" rel="noreferrer">
              Open in Temporal
            </a>
          )}
        </p>
        <div class="actions">
          {status === 'running' && (
            <CancelButton
              id={id}
              effect="Rows that have ended are kept. Afterwards you can undo the half-done rows, or continue the batch."
            />
          )}
        </div>
      </header>
      {batch.lastFailure !== undefined && (
        <Failure failure={{ type: 'Tried again', message: batch.lastFailure }} />
      )}
      {paused ? <p>{restWords(paused)}</p> : batch.failure && <Failure failure={batch.failure} />}
      {changes && <p>Last update: {changesWords(changes)}.</p>}
      {stopped && (
        <p>
          <Commands text={paused ? PAUSE_ADVICE : continueAdvice(batch.failure)} />
        </p>
      )}
      <progress value={ended} max={rows} aria-label="Rows that have ended" />
      <dl class="facts">
        <Fact name="Ended" value={`${ended.toLocaleString('en')} of ${rows.toLocaleString('en')} rows`} />
        <Fact name="Failed" value={failed.toLocaleString('en')} />
        <Fact name="Continue as tasks" value={tasks.toLocaleString('en')} />
        <Fact name="Tokens" value={tokens.toLocaleString('en')} />
        <Fact name="Cost" value={dollars(microUsd)} />
      </dl>
      <form
        class="filters"
        onSubmit={(event) => {
          event.preventDefault();
          go(taskPath(rowTaskId(id, Number(row))));
        }}
      >
        <label>
          Open row{' '}
          <input
            type="number"
            required
            min={1}
            max={changes ? undefined : rows}
            value={row}
            onInput={({ currentTarget }) => setRow(currentTarget.value)}
          />
        </label>
        <button type="submit">Open</button>
      </form>
      <HalfDoneRows id={id} stopped={stopped} />
      {tasks > 0 && <RowTasks id={id} />}
      {failed > 0 && <FailedRows id={id} running={status === 'running'} />}
    </main>
  );
}

/** Rows that continue as ordinary tasks, for example because a person must answer. */
function RowTasks({ id }: { readonly id: string }): JSX.Element {
  const search = rowTaskId(id, 1).slice(0, -1);
  const { value } = usePolled(() => call('tasks', { search, limit: ROWS_SHOWN }), id, INTERVAL);
  return (
    <>
      <h2>Rows that continue as tasks</h2>
      <TaskList tasks={value?.tasks ?? []} />
      {value?.more === true && <p class="faint">These are the first {ROWS_SHOWN}.</p>}
    </>
  );
}

function Fact({ name, value }: { readonly name: string; readonly value: string }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}

function FailedRows({ id, running }: { readonly id: string; readonly running: boolean }): JSX.Element {
  const { value: rows = [], error } = usePolled(
    () => call('failedRows', { id }),
    `${id} ${running}`,
    running ? INTERVAL : undefined,
  );
  return (
    <>
      <h2>Failed rows</h2>
      {error !== undefined && <Failure failure={error} />}
      <ul class="tasks">
        {rows.map(({ row, firstRow = row, id: name, failure }) => (
          <li key={row}>
            <Link to={taskPath(rowTaskId(id, firstRow))} class="task-row">
              <Badge tone="bad" text={failure.type} />
              <span class="goal">{failure.message}</span>
              <span class="faint id">
                row {row}
                {name !== undefined && ` · ${name}`}
              </span>
            </Link>
          </li>
        ))}
      </ul>
      {rows.length === 100 && (
        <p class="faint">These are the first 100. The results of the batch have all.</p>
      )}
    </>
  );
}
