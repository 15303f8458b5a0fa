/** Turns the matches of a selection into the tasks, turns and batches that can be undone as a whole. */
import { type SelectionSource, selectTasks } from '../../../../client/listing/select-tasks';
import { CadreError } from '../../../../core/errors/failures';
import { originalId } from '../../../../core/naming/names';
import { parseRowId } from '../../../../core/task/rows';
import type { FixedSelection } from '../../../../core/task/selection';
import { jobOfTask } from '../../../../core/thread/job';
import { JobList } from '../../../../storage/thread/job-list';
import { inputOfRun } from '../../../batch/client/batch-workflow';
import { type LeftRun, SELECTED_MAXIMUM, type SelectedRun } from '../../core/selection-undo';
import type { UndoClient } from './undo-records';

/** Throws InputTooLarge. */
export async function findCallers(
  client: UndoClient & SelectionSource,
  selection: FixedSelection,
): Promise<{ selected: SelectedRun[]; unreadable: LeftRun[] }> {
  const matches = new Map<string, Set<string>>();
  const unreadable: LeftRun[] = [];
  for await (const task of selectTasks(client, client.cadre, selection)) {
    const id = originalId(task.id);
    if (task.unreadable)
      unreadable.push({ id: task.id, reason: 'unreadable', message: task.unreadable.message });
    else {
      const caller = await findOutermost(client, id, task.kind === 'batch');
      matches.set(caller, (matches.get(caller) ?? new Set<string>()).add(id));
    }
    if (matches.size + unreadable.length > SELECTED_MAXIMUM)
      throw new CadreError(
        'InputTooLarge',
        `The selection has more than ${SELECTED_MAXIMUM} tasks, turns and batches. Split it with --since and --until, and undo the newest part first`,
      );
  }
  const selected = [...matches].map(([id, ids]): SelectedRun => {
    const called = [...ids].filter((one) => one !== id).sort();
    return { id, ...(called.length > 0 && { called }), ...(!ids.has(id) && { onlyAsCaller: true }) };
  });
  return { selected, unreadable };
}

/** A task that an agent has started with `parent` has no caller here, because the undo of its parent leaves it. */
export async function findOutermost(client: UndoClient, id: string, isBatch = false): Promise<string> {
  const batch = parseRowId(id)?.batch;
  if (batch !== undefined && (await inputOfRun(client.temporal, batch)))
    return findOutermost(client, batch, true);
  const key = jobOfTask(id)?.key;
  const jobs = key === undefined ? [] : await new JobList(client.artifacts, key).read();
  const caller = isBatch
    ? (await inputOfRun(client.temporal, id))?.mapped?.by
    : jobs.find((job) => job.id === id)?.turn;
  return caller === undefined ? id : findOutermost(client, originalId(caller));
}
