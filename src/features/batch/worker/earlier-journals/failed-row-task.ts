import { outcomeOfTask, resumedEvent } from '../../core/row-snapshots';
import { RowState } from '../../core/row-state';
import type { RowTasks } from '../../core/row-tasks';

/** Returns the last state of a task that 0.1.0+2 started, or undefined if it has not failed. */
export async function readFailedRowTask(
  row: number,
  task: string,
  rowTasks: RowTasks,
): Promise<RowState | undefined> {
  const status = await rowTasks.status(task);
  const state = status?.kind === 'ended' ? await rowTasks.state(status.id) : undefined;
  if (state === undefined || outcomeOfTask(state).kind !== 'failed') return undefined;
  return new RowState([{ row, at: 0, events: [resumedEvent(state)] }]);
}
