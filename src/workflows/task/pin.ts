import { proxyLocalActivities } from '@temporalio/workflow';
import { PIN_ACTIVITY } from '../../core/naming/names';
import type { PinOutcome, PinRequest } from '../../core/task/activity-payloads';
import type { TaskRecord } from '../event-log/task-record';

type PinActivities = { [PIN_ACTIVITY](request: PinRequest): Promise<PinOutcome> };

/**
 * Records the policies of the requested agents, or of all agents, with one local activity. They are then in
 * history and stay the same for the whole saga. Fails as AgentUnknown.
 */
export async function pinPolicies(task: TaskRecord, request: PinRequest): Promise<void> {
  const { [PIN_ACTIVITY]: pin } = proxyLocalActivities<PinActivities>({
    startToCloseTimeout: '10 seconds',
    retry: { initialInterval: 100, maximumInterval: '5 seconds' },
    summary: 'policies of the agents',
  });
  task.record({ type: 'pinned', ...(await pin(request)) });
}
