/** Ends turns that wait only for approvals or browser calls. */
import type { Client } from '@temporalio/client';
import { findStoppedVersions, workerCommand } from '../../../client/deployment/pinned-version';
import { type SelectedTask, selectTasks } from '../../../client/listing/select-tasks';
import { readIdleSince } from '../../../client/task/user-wait';
import { assertNever } from '../../../core/values/json';
import { CadreError } from '../../../core/errors/failures';
import type { FixedSelection } from '../../../core/task/selection';
import { isTurn } from '../../../core/thread/turn-of-task';
import { dismissTurn } from '../../thread/client/dismiss-turn';
import type { BulkOutcome, Target } from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';
import { readRunningTask } from '../../undo/client/read-running-task';

type Outcome = Omit<BulkOutcome, 'id'>;

export class Dismiss implements Action {
  constructor(private readonly client: BulkClient) {}

  select(selection: FixedSelection): AsyncIterable<SelectedTask> {
    return selectTasks(this.client, this.client.cadre, selection, true, ({ id }) => isTurn(id));
  }

  arrange(tasks: readonly SelectedTask[]): SelectedTask[] {
    return tasks.toSorted((a, b) => a.startedAt - b.startedAt);
  }

  async preview({ id, thread }: SelectedTask, { until = Infinity }: FixedSelection): Promise<TaskPreview> {
    const { temporal } = this.client;
    const found = await readRunningTask(temporal, id);
    if (found === undefined) return {};
    const idleSince = await readIdleSince(temporal, id);
    if (idleSince === undefined) return { left: [{ id, reason: 'refused', ...describeOtherWork(id) }] };
    const place = thread === undefined ? '' : ` in the thread ${thread}`;
    const message = `has waited${place} since ${new Date(idleSince).toISOString()}`;
    // The turn is old, but its user has been active since.
    if (idleSince > until)
      return { left: [{ id, reason: 'refused', message: `${message}, which is after the range` }] };
    return { listed: [{ item: { id, message }, target: { id, firstRunId: found.firstRunId, idleSince } }] };
  }

  async apply({ id, firstRunId, idleSince }: Target): Promise<Outcome> {
    const { temporal } = this.client;
    const found = await readRunningTask(temporal, id);
    if (found === undefined || found.firstRunId !== firstRunId) return { status: 'unneeded' };
    if ((await readIdleSince(temporal, id)) !== idleSince)
      return { status: 'changed', message: 'has continued since the preview' };
    return requestDismissal(temporal, id);
  }
}

/** Throws NoWorker. */
export async function requestDismissal(temporal: Client, id: string): Promise<Outcome> {
  // A stopped version must not hold up the turns of other versions.
  const [stopped] = await findStoppedVersions(temporal, [id]);
  if (stopped !== undefined) {
    const message = `needs a worker with the code of ${stopped.deployment} ${stopped.buildId}, and none runs`;
    return { status: 'failed', message, command: workerCommand(stopped) };
  }
  const outcome = await dismissTurn(temporal, id);
  switch (outcome) {
    case 'dismissed':
      return { status: 'requested' };
    case 'notWaiting':
      if ((await readRunningTask(temporal, id)) === undefined) return { status: 'unneeded' };
      return { status: 'changed', ...describeOtherWork(id) };
    case 'workerTooOld':
      return {
        status: 'failed',
        message: 'runs on a worker that is too old to dismiss it. Answer it, or cancel it and undo its steps',
        command: `npx --no-install cadre show ${id}`,
      };
    case 'noWorker':
      throw new CadreError(
        'NoWorker',
        `No worker has answered for ${id}. The request may still take effect. Start a worker, and try again`,
      );
    default:
      return assertNever(outcome);
  }
}

export function describeOtherWork(id: string): { message: string; command: string } {
  return {
    message: 'still works, or waits for more than approvals and browser calls',
    command: `npx --no-install cadre show ${id}`,
  };
}
