import type { FailedHook } from '../../core/hooks/hook-request';
import { readFailedHooks } from '../../storage/failed-hooks';
import { PRESENT_RUN, readFacts } from '../event-log/history-reader';
import type { TaskSource } from './task-source';

/** Returns the hooks of a task or batch that have run out of attempts. */
export async function failedHooksOf(
  { temporal, artifacts }: TaskSource,
  task: string,
): Promise<readonly FailedHook[]> {
  for await (const fact of readFacts(temporal, task, { firstRunId: PRESENT_RUN })) {
    if (fact.kind === 'workflowStarted')
      return readFailedHooks(artifacts, { task, firstRunId: fact.firstRunId });
  }
  return [];
}
