import { CancellationScope, proxyLocalActivities } from '@temporalio/workflow';
import { failureInfo } from '../../core/failure-info';
import { REMEMBER_ACTIVITY } from '../../core/names';
import {
  type RememberOutcome,
  type RememberRequest,
  rememberRequest,
  savesForUsers,
} from '../../core/task/memory';
import type { TaskRecord } from '../task/task-record';

type RememberActivities = { [REMEMBER_ACTIVITY](request: RememberRequest): Promise<RememberOutcome> };

/**
 * Sends the task's agents their decisions and findings. Returns undefined if there are none, so that the
 * workflow awaits nothing. If sending fails for good, the task records that and continues.
 */
export function remember(task: TaskRecord, completes: boolean): Promise<void> | undefined {
  const request = rememberRequest(task.state);
  if (request === undefined) return undefined;
  const completion = { startedAt: task.startedAt };
  return tellAgents(task, completes ? { ...request, completion } : request);
}

async function tellAgents(task: TaskRecord, request: RememberRequest): Promise<void> {
  const { [REMEMBER_ACTIVITY]: tell } = proxyLocalActivities<RememberActivities>({
    startToCloseTimeout: '30 seconds',
    // Changes for users outlast an outage of the store. The activity limits the attempts after other failures.
    retry: { initialInterval: 100, ...(savesForUsers(request) ? UNTIL_SAVED : TEN_ATTEMPTS) },
    summary: `tell ${request.agents.map(({ agent }) => agent).join(', ')}`.slice(0, SUMMARY_MAXIMUM_LENGTH),
  });
  try {
    const { agents } = await CancellationScope.nonCancellable(() => tell(request));
    task.record({ type: 'remembered', agents });
  } catch (error) {
    task.record({ type: 'rememberFailed', failure: failureInfo(error) });
  }
}

const TEN_ATTEMPTS = { maximumAttempts: 10, maximumInterval: '1 second' } as const;
const UNTIL_SAVED = { maximumInterval: '30 seconds' } as const;

/** The Web UI truncates summaries at 200 bytes. */
const SUMMARY_MAXIMUM_LENGTH = 180;
