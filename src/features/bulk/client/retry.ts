/** Retries the steps, compensations and saves that wait for a person. */
import { type SelectedTask, selectTasks } from '../../../client/listing/select-tasks';
import type { TaskSummary } from '../../../client/task/list-tasks';
import { resumeId } from '../../../core/naming/names';
import { parseRowId } from '../../../core/task/rows';
import type { FixedSelection } from '../../../core/task/selection';
import type { BulkOutcome, LeftItem, Target } from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';
import { readRunningTask } from '../../undo/client/read-running-task';
import { retryTarget } from '../../undo/client/retry-target';
import { listDecisions } from './list-decisions';

export class Retry implements Action {
  /** Ids of all listed workflows, also those outside the selection. */
  private readonly seen = new Set<string>();

  constructor(private readonly client: BulkClient) {}

  async *select(selection: FixedSelection): AsyncGenerator<SelectedTask> {
    const { client } = this;
    // Only this list has the workflows that undo a task.
    yield* selectTasks(client, client.cadre, selection, true);
    yield* selectTasks(client, client.cadre, selection, false, (task) => {
      this.seen.add(task.id);
      return hasFailed(task);
    });
  }

  arrange(tasks: readonly SelectedTask[]): SelectedTask[] {
    return tasks
      .filter(({ id, status }) => status === 'running' || !this.seen.has(resumeId(id)))
      .sort((a, b) => a.startedAt - b.startedAt);
  }

  async preview(task: SelectedTask): Promise<TaskPreview> {
    if (task.status !== 'running') return { left: [describeEnded(task)] };
    const { id } = task;
    const found = await readRunningTask(this.client.temporal, id);
    if (found === undefined) return {};
    const { firstRunId, waits } = found;
    return {
      listed: waits.flatMap(({ id: wait, step, message }) =>
        wait === undefined
          ? []
          : [{ item: { id, step, message }, target: { id, firstRunId, wait: { step, id: wait } } }],
      ),
      left: listDecisions(id, found),
    };
  }

  apply(target: Target, note: string): Promise<Omit<BulkOutcome, 'id'>> {
    return retryTarget(this.client, target, note);
  }
}

/** A selected batch includes its rows. */
function hasFailed({ id, status, rows, undo }: TaskSummary): boolean {
  if (status === 'running' || status === 'cancelled' || undo !== undefined || parseRowId(id)) return false;
  return status !== 'completed' || (rows?.failed ?? 0) > 0;
}

/** Continuing an ended task needs more money, undoes it, or repeats its effects. So a person does that singly. */
function describeEnded({ id, kind, status, error, thread, caller }: SelectedTask): LeftItem {
  const left = (message: string, words?: string): LeftItem => ({
    id,
    reason: 'ended',
    message,
    ...(words !== undefined && { command: `npx --no-install cadre ${words}` }),
  });
  if (caller !== undefined) return left(`is a step of ${caller}`, `show ${caller}`);
  if (kind === 'batch')
    return status === 'completed'
      ? left('has failed rows', 'batch FILE --retry-failed')
      : left('has stopped', `show ${id}`);
  if (status !== 'failed') return left('was terminated or has timed out', `saga resume ${id}`);
  if (error?.type === 'BudgetReached') return left('has reached its budget', `resume ${id} --budget LIMITS`);
  const failed = `has failed${error === undefined ? '' : ` with ${error.type}`}`;
  return thread === undefined ? left(failed, `fork ${id}`) : left(`${failed}, and its thread continues`);
}
