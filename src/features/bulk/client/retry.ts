/** Retries the steps, compensations and saves that wait for a person. */
import { QueryNotRegisteredError } from '@temporalio/client';
import { TaskHandle } from '../../../assembly/task-handle';
import { answeredByWorker } from '../../../client/deployment/no-worker';
import { type SelectedTask, selectTasks } from '../../../client/listing/select-tasks';
import type { TaskSummary } from '../../../client/task/list-tasks';
import { isCadreError } from '../../../core/failures';
import { BULK_RETRY_QUERY, resumeId, taskQueue } from '../../../core/names';
import { parseRowId } from '../../../core/rows';
import type { FixedSelection } from '../../../core/selection';
import { resolveCommand } from '../../../core/task/details';
import type { BulkOutcome, LeftItem, Target } from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';
import { listDecisions, readRunningTask } from './read-task';

type RetryClient = Pick<BulkClient, 'temporal' | 'artifacts' | 'cadre'>;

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

/** Retries the wait of `target`, unless it has ended or the step has failed again. */
export async function retryTarget(
  client: RetryClient,
  target: Target,
  note: string,
): Promise<Omit<BulkOutcome, 'id'>> {
  const { id, wait } = target;
  const { temporal, artifacts } = client;
  const obstacle = await findObstacle(client, target);
  if (obstacle !== undefined || wait === undefined) return obstacle ?? { status: 'unneeded' };
  if (!(await isSupported(client, id)))
    return {
      status: 'failed',
      message:
        'Its worker runs Cadre 0.3.0 or earlier, which could repeat an effect of unknown outcome. Upgrade the worker, or check the step and retry it singly',
      command: resolveCommand(id, wait.step),
    };
  try {
    await new TaskHandle(temporal, artifacts, id).retryWait(wait.step, wait.id, note);
    return { status: 'requested' };
  } catch (error) {
    // The workflow refuses the retry if the wait has ended since the read.
    const later = isCadreError(error) && error.type === 'NotParked' && (await findObstacle(client, target));
    if (later) return later;
    throw error;
  }
}

/** Workers of 0.3.0 take a bulk retry as a single one, which lets `once` repeat an unfinished effect. */
function isSupported({ temporal, cadre }: RetryClient, id: string): Promise<boolean> {
  return answeredByWorker(temporal, { id, queue: taskQueue(cadre) }, () =>
    temporal.workflow
      .getHandle(id)
      .query<unknown>(BULK_RETRY_QUERY)
      .then(
        (answer) => answer === true,
        (error: unknown) => (isUnknownQuery(error) ? false : Promise.reject(error)),
      ),
  );
}

/** Returns undefined if the step is still in the wait of the preview. */
async function findObstacle(
  { temporal }: RetryClient,
  { id, firstRunId, wait }: Target,
): Promise<Omit<BulkOutcome, 'id'> | undefined> {
  const found = await readRunningTask(temporal, id);
  const now = found?.waits.find(({ step }) => step === wait?.step);
  if (found === undefined || now === undefined) return { status: 'unneeded' };
  if (found.firstRunId === firstRunId && now.id === wait?.id) return undefined;
  return { status: 'changed', message: now.message, command: now.command };
}

/** The SDK uses this error class for every failed query. */
function isUnknownQuery(error: unknown): boolean {
  return error instanceof QueryNotRegisteredError && error.message.includes('did not register a handler');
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
