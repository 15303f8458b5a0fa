/** Reads the stored reports of retries, cancellations and dismissals by selection. They have no messages. */
import { type UndoClient, listWrites } from '../../undo/client/selection/preview-records';
import { TASK_LISTS, TaskListRecords } from '../../undo/client/selection/task-list-records';
import {
  type AnyAction,
  type BulkReport,
  type BulkStatus,
  type Target,
  itemOf,
  makeReport,
  parseBulkId,
} from '../core/bulk';

/** Returns the confirmed lists with the time of their last confirmation, newest first. */
export async function listBulkReports(client: UndoClient): Promise<{ id: string; startedAt: number }[]> {
  const found: { id: string; startedAt: number }[] = [];
  for (const action of TASK_LISTS)
    for (const [token, startedAt] of await listWrites(client, `${action}-statuses`))
      found.push({ id: `${action}-${token}`, startedAt });
  return found.sort((a, b) => b.startedAt - a.startedAt);
}

/** Returns the report of all confirmations together. Before the first one, all items are `pending`. */
export async function findBulkReport(
  client: UndoClient,
  id: string,
): Promise<BulkReport<AnyAction> | undefined> {
  const parsed = parseBulkId(id);
  if (parsed === undefined) return undefined;
  const records = new TaskListRecords<Target>(client, parsed.action, parsed.token);
  const [stored, statuses] = await Promise.all([records.readPreview(), records.readStatuses<BulkStatus>()]);
  if (stored === undefined) return undefined;
  const { selection, tasks } = stored.preview;
  const items = tasks.map((target, index) => ({ ...itemOf(target), status: statuses?.[index] ?? 'pending' }));
  return makeReport({ ...parsed, selection }, items);
}
