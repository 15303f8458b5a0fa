/** Retries one wait of a task, for a repeated undo and for `cadre retry`. */
import { TaskHandle } from '../../../assembly/task-handle';
import type { SelectionSource } from '../../../client/listing/select-tasks';
import { isCadreError } from '../../../core/errors/failures';
import { readRunningTask } from './read-running-task';

interface RetryClient extends Pick<SelectionSource, 'temporal' | 'artifacts'> {
  readonly cadre: string;
}

interface RetryTarget {
  readonly id: string;
  readonly firstRunId: string;
  readonly wait?: { readonly step: string; readonly id: string };
}

interface RetryOutcome {
  readonly status: 'requested' | 'unneeded' | 'changed';
  readonly message?: string;
  readonly command?: string;
}

/** Retries the wait of `target`, unless it has ended or the step has failed again. */
export async function retryTarget(
  client: RetryClient,
  target: RetryTarget,
  note: string,
): Promise<RetryOutcome> {
  const { id, wait } = target;
  const { temporal, artifacts } = client;
  const obstacle = await findObstacle(client, target);
  if (obstacle !== undefined || wait === undefined) return obstacle ?? { status: 'unneeded' };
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

/** Returns undefined if the step is still in the wait of the preview. */
async function findObstacle(
  { temporal }: RetryClient,
  { id, firstRunId, wait }: RetryTarget,
): Promise<RetryOutcome | undefined> {
  const found = await readRunningTask(temporal, id);
  const now = found?.waits.find(({ step }) => step === wait?.step);
  if (found === undefined || now === undefined) return { status: 'unneeded' };
  if (found.firstRunId === firstRunId && now.id === wait?.id) return undefined;
  return { status: 'changed', message: now.message, command: now.command };
}
