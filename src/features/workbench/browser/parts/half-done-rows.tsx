import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatHalfDone, needsUndo } from '../../../batch/format/rows';
import { call, change } from '../data/call';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Action } from './action';
import { Dialog } from './dialog';
import { Failure } from './failure';
import { Link } from './link';
import { Badge } from './tone';
import { rowTaskId } from '../../../../core/task/rows';

const INTERVAL = 10_000;
const ROWS_SHOWN = 100;

/** Lists the half-done rows of a stopped batch, and undoes them after a confirmation. */
export function HalfDoneRows({
  id,
  stopped,
  canUndo,
}: {
  readonly id: string;
  readonly stopped: boolean;
  readonly canUndo: boolean;
}): JSX.Element {
  const [asks, setAsks] = useState(false);
  const [undos, setUndos] = useState(0);
  const { value: rows = [], error } = usePolled(
    async () => (stopped ? call('halfDoneRows', { id }) : []),
    `${id} ${stopped} ${undos}`,
    INTERVAL,
  );
  const undo = async (key: string): Promise<void> => {
    await change('cancel', key, { id, undo: true });
    setUndos(undos + 1);
    setAsks(false);
  };
  return (
    <>
      {error !== undefined && <Failure failure={error} />}
      {undos > 0 && <p role="status">The undo has ended.</p>}
      {rows.length > 0 && (
        <>
          <h2>Half-done rows</h2>
          {canUndo && rows.some(needsUndo) && (
            <p>
              <button type="button" class="danger" onClick={() => setAsks(true)}>
                Undo…
              </button>
            </p>
          )}
          <ul class="tasks">
            {rows.slice(0, ROWS_SHOWN).map((one) => (
              <li key={one.row}>
                <Link to={taskPath(rowTaskId(id, one.row))} class="task-row">
                  <Badge tone="stopped" text="half done" />
                  <span class="goal">{formatHalfDone(one)}</span>
                  <span class="faint id">row {one.row}</span>
                </Link>
              </li>
            ))}
          </ul>
          {rows.length > ROWS_SHOWN && (
            <p class="faint">
              These are the first {ROWS_SHOWN} of {rows.length}.
            </p>
          )}
        </>
      )}
      {asks && (
        <Dialog title={`Undo the half-done rows of ${id}?`} onClose={() => setAsks(false)}>
          <p>
            Their steps are undone, and run again if the batch continues. Rows past their pivot are completed
            instead. Finished rows are kept. The undo waits until a worker runs.
          </p>
          <div class="actions">
            <Action kind="danger" run={undo}>
              Undo them
            </Action>
          </div>
        </Dialog>
      )}
    </>
  );
}
