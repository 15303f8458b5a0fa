/** Tells the tasks that users start from the turns and jobs of threads. */
import type { Run } from '../../../client/workflow-runs';
import { BATCH_WORKFLOW, SERVICE_WORKFLOWS } from '../../../core/naming/names';
import { jobOfTask } from '../../../core/thread/job';
import { isTurn } from '../../../core/thread/turn-of-task';
import { baseId } from './catalog';

/** Returns true if the run may be a task that a user has started, with or without a parent. */
export function isStartedTask({ id, type }: Run): boolean {
  return baseId(id) === id && !isOfThread(id) && type !== BATCH_WORKFLOW && !SERVICE_WORKFLOWS.includes(type);
}

/** Returns true for a turn and a job, which are only deleted with their thread. */
export function isOfThread(id: string): boolean {
  return isTurn(id) || jobOfTask(id) !== undefined;
}
