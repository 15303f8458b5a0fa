/**
 * Previews and confirms a retry, a cancellation, a dismissal or an acceptance by selection. Each item names the task and
 * the wait that the preview has shown, so a repeated confirmation finds what is left to do.
 */
import { orLostServer } from '../../../client/connection/lost-server';
import type { SelectedTask } from '../../../client/listing/select-tasks';
import { orUnreadable } from '../../../client/listing/unreadable-task';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import type { FixedSelection, TaskSelection } from '../../../core/task/selection';
import { mapConcurrently } from '../../../util/map-concurrently';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { warnOnce } from '../../../util/warn-of-options';
import { makeToken, requireSelection, validToken } from '../../undo/client/selection/preview-records';
import { type TaskList, TaskListRecords } from '../../undo/client/selection/task-list-records';
import { SELECTED_MAXIMUM } from '../../undo/core/selection-undo';
import {
  type AnyAction,
  type BulkOutcome,
  type BulkPreview,
  type BulkReport,
  type Target,
  itemOf,
  makeReport,
} from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';
import { Accept } from './accept';
import { Cancel } from './cancel';
import { Dismiss } from './dismiss';
import { Retry } from './retry';
import { readClock } from '../../../client/clock';

export interface BulkOptions {
  /** The token of the preview. */
  readonly token: string;
  /** Stops further requests. The remaining items are reported as `pending`. */
  readonly signal?: AbortSignal | undefined;
}

const AT_ONCE = 10;
/** Time in ms for one item. The workers of a task's version may be gone while others run. */
const ITEM_TIME_LIMIT = 60_000;
/** After these errors, every further item would wait and fail too. */
const STOPS_ALL: readonly string[] = ['NoWorker', 'ServerUnreachable'];

const ACTIONS = { retry: Retry, cancel: Cancel, dismiss: Dismiss, accept: Accept } as const;
export const PREVIEW_METHODS = {
  accept: 'previewAccept',
  retry: 'previewRetry',
  cancel: 'previewCancel',
  dismiss: 'previewDismiss',
} as const;

/** Throws InputInvalid, InputTooLarge. */
export async function previewBulk<Name extends AnyAction>(
  client: BulkClient,
  name: Name,
  given: TaskSelection,
): Promise<BulkPreview<Name>> {
  const selection = requireSelection(name, given, await readClock(client.temporal));
  const action: Action = new ACTIONS[name](client);
  const selected = new Map<string, SelectedTask>();
  for await (const task of action.select(selection))
    if (selected.set(task.id, task).size > SELECTED_MAXIMUM)
      throw new CadreError(
        'InputTooLarge',
        `The selection has more than ${SELECTED_MAXIMUM} tasks. Split it with --since and --until`,
      );
  const previews = await mapConcurrently(action.arrange([...selected.values()]), AT_ONCE, (task) =>
    previewTask(action, task, selection),
  );
  const listed = previews.flatMap((one) => one.listed ?? []);
  const preview = { selection, tasks: listed.map(({ target }) => target) };
  const token = makeToken(client, [name, preview]);
  await new TaskListRecords<Target>(client, name, token).writePreview({
    preview,
    given: { since: given.since, until: given.until },
  });
  const left = previews.flatMap((one) => one.left ?? []);
  return { action: name, token, selection, items: listed.map(({ item }) => item), left };
}

async function previewTask(
  action: Action,
  task: SelectedTask,
  selection: FixedSelection,
): Promise<TaskPreview> {
  const read = task.unreadable
    ? { error: task.unreadable }
    : await orUnreadable(() => action.preview(task, selection));
  if ('value' in read) return read.value;
  return { left: [{ id: task.id, reason: 'unreadable', message: `cannot be read: ${read.error.message}` }] };
}

/** Throws InputInvalid. Reports all other errors with their items. */
export async function runBulk<Name extends AnyAction>(
  client: BulkClient,
  name: Name,
  given: TaskSelection,
  options: Partial<BulkOptions> = {},
): Promise<BulkReport<Name>> {
  refuseUnknownOptions(`client.${name}`, options, { token: true, signal: true });
  return applyList(client, await readList(client, name, given, options.token), options.signal);
}

export interface ConfirmedList<Name = AnyAction> extends TaskList<Target> {
  readonly action: Name;
  readonly token: string;
}

/** Throws InputInvalid unless the token is from a preview of this action, team and selection. */
export async function readList<Name extends AnyAction>(
  client: BulkClient,
  action: Name,
  selection: TaskSelection,
  given: unknown,
): Promise<ConfirmedList<Name>> {
  const token = validToken(given, PREVIEW_METHODS[action]);
  const list = await new TaskListRecords<Target>(client, action, token).readShown(selection, action);
  return { ...list, action, token };
}

export async function applyList<Name extends AnyAction>(
  client: BulkClient,
  { action: name, token, selection, tasks }: ConfirmedList<Name>,
  signal?: AbortSignal,
  onProgress?: (ended: number) => void,
): Promise<BulkReport<Name>> {
  const action: Action = new ACTIONS[name](client);
  const note = `cadre ${name}, token ${token}`;
  let isStopped = false;
  let ended = 0;
  const items = await mapConcurrently(tasks, AT_ONCE, async (target): Promise<BulkOutcome> => {
    const item = itemOf(target);
    if (isStopped || signal?.aborted) return { ...item, status: 'pending' };
    const deadline = Date.now() + ITEM_TIME_LIMIT;
    try {
      return { ...item, ...(await client.temporal.withDeadline(deadline, () => action.apply(target, note))) };
    } catch (thrown) {
      if (Date.now() >= deadline) return { ...item, status: 'failed', ...describeTimeout(target) };
      const error = orLostServer(thrown);
      isStopped ||= isCadreError(error) && STOPS_ALL.includes(error.type);
      return { ...item, status: 'failed', message: error instanceof Error ? error.message : String(error) };
    } finally {
      ended += 1;
      onProgress?.(ended);
    }
  });
  // Only the workbench reads the statuses, so their loss must not hide the report.
  await storeStatuses(new TaskListRecords<Target>(client, name, token), items).catch((error: unknown) =>
    warnOnce(`The report of ${name}-${token} was not stored: ${String(error)}`, 'CADRE_REPORT_NOT_STORED'),
  );
  return makeReport({ action: name, token, selection }, items);
}

/** A request of an earlier confirmation still counts. */
async function storeStatuses(records: TaskListRecords<Target>, items: readonly BulkOutcome[]): Promise<void> {
  const earlier = await records.readStatuses<BulkOutcome['status']>();
  await records.writeStatuses(
    items.map(({ status }, index) => (earlier?.[index] === 'requested' ? 'requested' : status)),
  );
}

function describeTimeout({ id }: Target): { message: string; command: string } {
  return {
    message: `No answer came within ${ITEM_TIME_LIMIT / 1000} s. The request may still take effect`,
    command: `npx --no-install cadre show ${id}`,
  };
}
