import { valueAt } from '../../../core/values/json';
import { type TaskState, stepState } from '../../../core/event-log/state';
import { isToolAgentName } from '../../../core/naming/tool-agent';
import { jobOfTask } from '../../../core/thread/job';

/** Returns the id of the job that the step has started. */
export function jobOfStep(state: TaskState, step: string): string | undefined {
  const job = valueAt(stepState(state, step), ['output', 'value', 'output', 'job']);
  // The id of a call contains the name of its agent.
  const isStart = typeof job === 'string' && isToolAgentName(step) && jobOfTask(job) !== undefined;
  return isStart ? job : undefined;
}
