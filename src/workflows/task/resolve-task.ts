import { CancellationScope, proxyLocalActivities } from '@temporalio/workflow';
import { RESOLVE_TASK_ACTIVITY } from '../../core/naming/names';
import type { ResolveTaskRequest, ResolvedTask } from '../../core/task/workflow-settings';

type Activities = { [RESOLVE_TASK_ACTIVITY](request: ResolveTaskRequest): Promise<ResolvedTask | null> };

/** Finds a task in workflow code and parses its input. Schemas are not part of the workflow bundle. */
export function resolveTask(request: ResolveTaskRequest): Promise<ResolvedTask | null> {
  const { [RESOLVE_TASK_ACTIVITY]: resolve } = proxyLocalActivities<Activities>({
    startToCloseTimeout: '1 minute',
    retry: { initialInterval: 100, maximumInterval: '5 seconds' },
    summary: 'input of the task',
  });
  return CancellationScope.nonCancellable(() => resolve(request));
}
