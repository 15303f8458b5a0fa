/** The rows of an undo's preview. The server reads them from the tasks, one page at a time. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { SelectionUndoReport } from '../../../undo/core/selection-undo';
import { countRows, formatOwner } from '../../../undo/format/effect-rows';
import type { ShownEffect } from '../../list-api';
import { call } from '../data/call';
import { localTime } from '../data/local-time';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';

const PAGE_ROWS = 50;

export function UndoEffects({ report }: { readonly report: SelectionUndoReport }): JSX.Element | null {
  const { id, preview } = report;
  const [offset, setOffset] = useState(0);
  const { value: rows, error } = usePolled(
    () => call('undoEffects', { id, offset, limit: PAGE_ROWS }),
    `${id} ${offset}`,
  );
  const { undone, stay } = countRows([...preview.runs, ...preview.left]);
  const total = undone + stay;
  if (total === 0) return null;
  const end = Math.min(total, offset + PAGE_ROWS);
  const missing = rows === undefined ? 0 : end - offset - rows.length;
  const runs = new Map(report.runs.map((run) => [run.id, run]));
  const describe = ({ outcome, reason, run }: ShownEffect): string => {
    if (outcome === 'stays') return `stays: ${reason}`;
    const { status, skipped } = runs.get(run) ?? {};
    if (status !== 'undone') return 'to be undone';
    return skipped ? 'undone, unless a person has skipped it' : 'undone';
  };
  return (
    <section aria-label="Effects">
      <h2>Effects</h2>
      <p class="faint">
        {undone} to undo, {stay} to stay.
        {missing > 0 && ` Deleted or expired, and therefore missing here: ${missing}.`}
      </p>
      {error !== undefined && <Failure failure={error} />}
      {rows === undefined && error === undefined && <p class="faint">Reading…</p>}
      <div class="scrolls" role="group" aria-label="Table of effects" tabIndex={0}>
        <table class="effect-rows">
          <thead>
            <tr>
              {['Time', 'Owner', 'Tool', 'Input', 'Outcome'].map((name) => (
                <th key={name}>{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows?.map((row) => (
              <tr key={row.id}>
                <td>
                  <Link to={taskPath(row.task ?? row.run)}>{localTime(row.time)}</Link>
                </td>
                <td>{formatOwner(row)}</td>
                <td>{row.tool}</td>
                <td>
                  <code>{row.input}</code>
                </td>
                <td class={row.outcome === 'stays' ? 'warning' : undefined}>
                  <Commands text={describe(row)} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {total > PAGE_ROWS && (
        <p>
          <button type="button" disabled={offset === 0} onClick={() => setOffset(offset - PAGE_ROWS)}>
            Previous
          </button>{' '}
          <button type="button" disabled={end === total} onClick={() => setOffset(end)}>
            Next
          </button>{' '}
          <span class="faint">
            {offset + 1} to {end} of {total}
          </span>
        </p>
      )}
    </section>
  );
}
