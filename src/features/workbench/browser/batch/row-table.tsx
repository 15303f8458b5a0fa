/** The rows of a batch with their results. The server filters them, and the page holds one page of rows. */
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import type { BatchStatus } from '../../../batch/client';
import { FIELDS_MAXIMUM, type Field } from '../../../../format/field';
import { formatCost } from '../../../../format/usage';
import type { EvaluationSummary, RowsRequest, TableRow } from '../../api';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { useSettled } from '../data/use-settled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { Badge, type Tone, summaryLook } from '../parts/tone';
import { rowTaskId } from '../../../../core/task/rows';
import { countOf } from '../../../../core/text/count-of';

const INTERVAL = 5000;
/** Longer texts wrap in their cells. */
const SHORT_LENGTH = 20;

type Shown = NonNullable<RowsRequest['shown']>;

const STATES = {
  completed: { tone: 'done', text: 'completed' },
  failed: { tone: 'bad', text: 'failed' },
  task: { tone: 'busy', text: 'in a task' },
  open: { tone: 'idle', text: 'not ended' },
} as const satisfies Record<TableRow['state'], { tone: Tone; text: string }>;

interface RowTableProps {
  readonly id: string;
  readonly batch: BatchStatus;
  /** Undefined if the batch has no scores. */
  readonly evaluation: EvaluationSummary | undefined;
}

export function RowTable({ id, batch, evaluation }: RowTableProps): JSX.Element {
  const { rows, completed, failed, status } = batch;
  // A failed row loses its score when a retry completes it.
  const missed = evaluation && evaluation.missed - Math.max(0, evaluation.failed - failed);
  const [typed, setTyped] = useKept(`rows search ${id}`, '');
  const [typedRow, setTypedRow] = useKept(`rows from ${id}`, '');
  const [shown, setShown] = useKept<Shown>(`rows filter ${id}`, 'all');
  const search = useSettled(typed);
  const first = Number(useSettled(typedRow)) || 1;
  const filter = `${shown} ${first} ${search}`;
  const [paging, setPaging] = useKept(`rows page ${id}`, { filter, failed, starts: [] as readonly number[] });
  // Another filter returns to the first page. So does a retry, which moves rows out of the earlier pages.
  const isOutdated =
    paging.filter !== filter || (failed < paging.failed && (shown === 'failed' || shown === 'missed'));
  const starts = isOutdated ? [] : paging.starts;
  if (isOutdated || failed !== paging.failed) setPaging({ filter, failed, starts });
  const from = starts.at(-1) ?? first;
  const isRunning = status === 'running';
  const { value: latest, error } = usePolled(
    (signal) => call('rows', { id, from, shown, search }, signal),
    `${from} ${filter} ${isRunning ? '' : `${completed} ${failed} ${JSON.stringify(evaluation)}`}`,
    isRunning || batch.undo ? INTERVAL : undefined,
  );
  // The rows stay while the next ones are read.
  const kept = useRef(latest);
  if (latest !== undefined) kept.current = latest;
  const page = kept.current;
  const next = latest?.next;
  // The rows of a running batch can be newer than its counts.
  const countRows = (state: TableRow['state'], counted: number): number =>
    Math.max(counted, page?.rows.filter((one) => one.state === state).length ?? 0);
  const ended = { completed: countRows('completed', completed), failed: countRows('failed', failed) };
  const choices: readonly (readonly [Shown, string, number])[] = [
    ['all', 'All', rows],
    ['completed', 'Completed', ended.completed],
    ['failed', 'Failed', ended.failed],
    ['open', 'Not ended', Math.max(0, rows - ended.completed - ended.failed)],
    ...(missed === undefined ? [] : [['missed', 'Score below 1', missed] as const]),
  ];
  return (
    <section aria-label="Rows" aria-busy={latest === undefined && error === undefined}>
      <div class="filters">
        <input
          type="search"
          placeholder="Search inputs, results and errors"
          aria-label="Search rows"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <div role="group" aria-label="Filter">
          {choices.map(([one, label, count]) => (
            <button key={one} type="button" aria-pressed={one === shown} onClick={() => setShown(one)}>
              {label} <span class="faint">({count.toLocaleString('en')})</span>
            </button>
          ))}
        </div>
        <div class="pager">
          <input
            type="number"
            min={1}
            placeholder="From row"
            aria-label="From row"
            value={typedRow}
            onInput={({ currentTarget }) => setTypedRow(currentTarget.value)}
          />
          <button
            type="button"
            disabled={starts.length === 0}
            onClick={() => setPaging({ filter, failed, starts: starts.slice(0, -1) })}
          >
            Previous
          </button>
          <button
            type="button"
            disabled={next === undefined}
            onClick={() => next !== undefined && setPaging({ filter, failed, starts: [...starts, next] })}
          >
            Next
          </button>
        </div>
      </div>
      {error !== undefined && <Failure failure={error} />}
      {page === undefined && error === undefined && <p class="faint">Reading…</p>}
      {page?.rows.length === 0 && <p class="empty">No row matches.</p>}
      {page !== undefined && page.rows.length > 0 && (
        <Table key={page.rows[0]?.row} id={id} rows={page.rows} />
      )}
    </section>
  );
}

function Table({ id, rows }: { readonly id: string; readonly rows: readonly TableRow[] }): JSX.Element {
  const inputs = columnsOf(rows.map(({ input }) => input));
  const outputs = columnsOf(rows.map(({ output }) => output));
  const hasCost = rows.some(({ microUsd }) => microUsd > 0);
  const hasScores = rows.some(({ scored }) => scored !== undefined);
  const resultSpan = Math.max(outputs.length, 1);
  return (
    <div class="results" role="group" aria-label="Table of rows" tabIndex={0}>
      <table>
        <thead>
          <tr>
            <th class="figure">Row</th>
            <th>State</th>
            {inputs.map((name) => (
              <th key={name}>{name}</th>
            ))}
            {(outputs.length === 0 ? ['result'] : outputs).map((name) => (
              <th key={`result ${name}`}>{name === 'result' ? 'Result' : `Result: ${name}`}</th>
            ))}
            {hasScores && <th>Expected</th>}
            {hasScores && <th>Score</th>}
            {hasCost && <th class="figure">Cost</th>}
          </tr>
        </thead>
        <tbody>
          {rows.map((one) => (
            <tr key={one.row}>
              <th class="figure">
                <Link to={taskPath(rowTaskId(id, one.number))}>{one.row}</Link>
              </th>
              <td class="state">
                <Badge
                  {...(one.undo ? summaryLook({ status: 'completed', undo: one.undo }) : STATES[one.state])}
                />
                {one.outdated && <span class="warning"> outdated</span>}
                {one.warnings !== undefined && (
                  <span class="warning"> {countOf(one.warnings, 'warning')}</span>
                )}
              </td>
              <Cells columns={inputs} fields={one.input} />
              {one.output.length === 0 ? (
                <td colSpan={resultSpan}>
                  <Cell text={one.error} look="problem" />
                </td>
              ) : (
                <Cells columns={outputs} fields={one.output} />
              )}
              {hasScores && <ScoreCells scored={one.scored} />}
              {hasCost && <td class="figure">{one.microUsd === 0 ? '' : formatCost([one])}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function ScoreCells({ scored }: { readonly scored: TableRow['scored'] }): JSX.Element {
  if (scored === undefined)
    return (
      <td colSpan={2} class="faint">
        not scored yet
      </td>
    );
  const { kind, score, expected, reason } = scored;
  const text = kind === 'unscored' ? 'scorer failed' : String(Number(score.toFixed(2)));
  return (
    <>
      <td>
        <Cell text={expected} />
      </td>
      <td>
        <Badge tone={score === 1 ? 'done' : 'bad'} text={text} />
        {kind !== 'failed' && <Cell text={reason} look="faint" />}
      </td>
    </>
  );
}

function columnsOf(rows: readonly (readonly Field[])[]): string[] {
  return [...new Set(rows.flatMap((fields) => fields.map(([name]) => name)))].slice(0, FIELDS_MAXIMUM);
}

interface CellsProps {
  readonly columns: readonly string[];
  readonly fields: readonly Field[];
}

function Cells({ columns, fields }: CellsProps): JSX.Element {
  const texts = new Map(fields);
  return (
    <>
      {columns.map((name) => (
        <td key={name}>
          <Cell text={texts.get(name)} />
        </td>
      ))}
    </>
  );
}

function Cell({
  text = '',
  look = '',
}: {
  readonly text: string | undefined;
  readonly look?: string;
}): JSX.Element {
  return (
    <span class={`${text.length > SHORT_LENGTH ? 'long' : 'short'} ${look}`} title={text}>
      {text}
    </span>
  );
}
