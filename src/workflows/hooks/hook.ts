import { proxyActivities } from '@temporalio/workflow';
import { failureInfo } from '../../core/errors/failure-info';
import type { FailedHookRequest, HookRequest } from '../../core/hooks/hook-request';
import { HOOK_ACTIVITIES, HOOK_FAILED_ACTIVITY, type HookName } from '../../core/hooks/hook-names';

type HookActivities = Record<(typeof HOOK_ACTIVITIES)[HookName], (request: HookRequest) => Promise<void>> & {
  [HOOK_FAILED_ACTIVITY](request: FailedHookRequest): Promise<void>;
};

const activities = proxyActivities<HookActivities>({
  startToCloseTimeout: '1 minute',
  retry: { maximumAttempts: 12, initialInterval: '1 second', maximumInterval: '10 minutes' },
});

/** Runs one call of a hook with retries. It outlives its task, so that the task never waits for a hook. */
export async function cadreHook(request: HookRequest): Promise<void> {
  const { hook, task, firstRunId, idempotencyKey } = request;
  try {
    await activities[HOOK_ACTIVITIES[hook]](request);
  } catch (error) {
    const { type, message } = failureInfo(error);
    const step = request.hook === 'onQuestion' ? { step: request.question.step } : {};
    const failed = { hook, ...step, idempotencyKey, failure: { type, message } };
    await activities[HOOK_FAILED_ACTIVITY]({ task, firstRunId, failed });
    throw error;
  }
}
