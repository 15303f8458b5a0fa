/** A batch: its progress, its cost, and its rows. */
import type { JSX } from 'preact';
import { displayMessage } from '../../../../core/naming/display-names';
import { totalOf } from '../../../../core/budget/usage';
import { PAUSE_ADVICE, formatChanges, formatRest } from '../../../batch/format/batch-start';
import { continueAdvice } from '../../../batch/format/rows';
import { formatCost } from '../../../../format/usage';
import type { TaskFacts } from '../../api';
import { DownloadButtons } from '../batch/download-buttons';
import { Fact } from '../batch/fact';
import { RetryButton } from '../batch/retry-button';
import { RowTable } from '../batch/row-table';
import { Scores } from '../batch/scores';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { CancelButton } from '../parts/cancel-button';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { HalfDoneRows } from '../parts/half-done-rows';
import { Link } from '../parts/link';
import { TaskList } from '../parts/task-list';
import { Badge, summaryLook } from '../parts/tone';
import { Trail } from '../parts/trail';
import { UndoButton } from '../parts/undo-button';

const INTERVAL = 5000;
const SCORES_INTERVAL = 10_000;
const ROWS_SHOWN = 100;

interface BatchViewProps {
  readonly id: string;
  readonly facts: TaskFacts & { readonly batch: NonNullable<TaskFacts['batch']> };
  readonly onChange: () => void;
}

export function BatchView({ id, facts, onChange }: BatchViewProps): JSX.Element {
  const { batch, webUi, undone } = facts;
  const { rows, completed, failed, warnings, tasks, status, paused, changes, undo, mappedBy } = batch;
  // Only its task continues or undoes the batch of a map.
  const isMap = mappedBy !== undefined;
  const ended = completed + failed;
  const stopped = status !== 'running' && status !== 'completed';
  const usage = Object.values(batch.usage).flat();
  const { tokens } = totalOf(usage);
  const { value: evaluation, error } = usePolled(
    async () => (status === 'running' ? null : call('evaluation', { id })),
    `${status} ${ended} ${failed}`,
    SCORES_INTERVAL,
  );
  return (
    <main class="batch">
      <header class="head">
        <Trail id={id} />
        <h1>{batch.task}</h1>
        <p>
          {paused && !undo ? (
            <Badge tone="idle" text="paused" />
          ) : (
            <Badge {...summaryLook({ ...batch, ...(undone && { undone }) }, failed)} />
          )}
          <span class="faint">
            {evaluation ? 'evaluation' : 'batch'} of {rows.toLocaleString('en')} {rows === 1 ? 'row' : 'rows'}
          </span>
          {isMap && <Link to={taskPath(mappedBy)}>Map of the task {mappedBy}</Link>}
          {webUi !== undefined && (
            <a href={webUi} target="_blank" rel="noreferrer">
              Open in Temporal
            </a>
          )}
        </p>
        <div class="actions">
          {status !== 'running' && failed > 0 && !undo && !isMap && (
            <RetryButton id={id} batch={batch} onStart={onChange} />
          )}
          {ended > 0 && <DownloadButtons id={id} />}
          {status !== 'running' && completed > 0 && !undo && !isMap && (
            <UndoButton id={id} label="Undo completed rows…" onStart={onChange} />
          )}
          {status === 'running' && (
            <CancelButton
              id={id}
              effect={
                isMap
                  ? `The map fails in the task ${mappedBy}, which undoes its rows.`
                  : 'Rows that have ended are kept. Afterwards you can undo the half-done rows, or continue the batch.'
              }
            />
          )}
        </div>
      </header>
      {batch.lastFailure !== undefined && (
        <Failure failure={{ type: 'Tried again', message: batch.lastFailure }} />
      )}
      {paused ? (
        <p>{formatRest(paused)}</p>
      ) : (
        batch.failure && (
          <Failure
            failure={{ ...batch.failure, message: displayMessage(batch.failure.message, mappedBy ?? id) }}
          />
        )
      )}
      {changes && <p>Last update: {formatChanges(changes)}.</p>}
      {stopped && (
        <p>
          <Commands text={paused ? PAUSE_ADVICE : continueAdvice(batch.failure, mappedBy)} />
        </p>
      )}
      {error !== undefined && <Failure failure={error} />}
      {evaluation && <Scores evaluation={evaluation} failed={failed} />}
      {ended < rows && <progress value={ended} max={rows} aria-label="Rows that have ended" />}
      <dl class="facts">
        <Fact name="Ended" value={`${ended.toLocaleString('en')} of ${rows.toLocaleString('en')} rows`} />
        <Fact name="Failed" value={failed.toLocaleString('en')} />
        {warnings !== undefined && <Fact name="With warnings" value={warnings.toLocaleString('en')} />}
        {tasks > 0 && <Fact name="Continue as tasks" value={tasks.toLocaleString('en')} />}
        <Fact name="Tokens" value={tokens.toLocaleString('en')} />
        <Fact name="Cost" value={formatCost(usage)} />
      </dl>
      <HalfDoneRows id={id} stopped={stopped} canUndo={!isMap} />
      {tasks > 0 && <RowTasks id={id} />}
      <RowTable id={id} batch={batch} evaluation={evaluation ?? undefined} />
    </main>
  );
}

/** Rows that continue as ordinary tasks, for example because a person must answer. */
function RowTasks({ id }: { readonly id: string }): JSX.Element {
  const { value } = usePolled(() => call('rowTasks', { id, limit: ROWS_SHOWN }), id, INTERVAL);
  return (
    <>
      <h2>Rows that continue as tasks</h2>
      <TaskList tasks={value?.tasks ?? []} />
      {value?.more === true && <p class="faint">These are the first {value.tasks.length}.</p>}
    </>
  );
}
