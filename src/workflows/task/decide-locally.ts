import { CancellationScope, patched, proxyLocalActivities } from '@temporalio/workflow';
import { DECIDE_ACTIVITY } from '../../core/names';
import type { LocalDecision, LocalDecisionRequest } from '../../core/task/local-decisions';
import { inOrder } from '../local-order';

/** Returns false for histories in which a task from `defineTask` sent all decisions to the leader's queue. */
export function decidesLocally(): boolean {
  return patched('local-decisions');
}

/** Asks this worker for a decision. Resolves to null if the work must go to the leader's queue. */
export function decideLocally<Outcome>(
  request: LocalDecisionRequest,
  summary: string,
): Promise<LocalDecision<Outcome> | null> {
  const { [DECIDE_ACTIVITY]: decide } = proxyLocalActivities<{
    [DECIDE_ACTIVITY](request: LocalDecisionRequest): Promise<LocalDecision<Outcome> | null>;
  }>({ startToCloseTimeout: '10 seconds', retry: { maximumAttempts: 1 }, summary });
  return CancellationScope.nonCancellable(() => inOrder(decide(request))).catch(() => null);
}
