import { valueAt } from '../../../core/values/json';
import { type TaskState, stepState } from '../../../core/event-log/state';
import { jobOfTask } from '../../../core/thread/job';

/** Returns the id of the job that the step has started. */
export function jobOfStep(state: TaskState, step: string): string | undefined {
  const job = valueAt(stepState(state, step), ['output', 'value', 'output', 'job']);
  const isStart = typeof job === 'string' && step.includes('--') && jobOfTask(job) !== undefined;
  return isStart ? job : undefined;
}
