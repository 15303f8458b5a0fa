/**
 * Bounds the history of each shared workflow: budgets, replicas, breakers, throttles, queues and the election.
 *
 * After a restart, a worker must replay the present run within one workflow task, or it begins again. That takes up to
 * one turn of its event loop per event. A longer timeout would delay the recovery from a kill, so runs are short.
 */
import { workflowInfo } from '@temporalio/workflow';
import { RUN_MAXIMUM_EVENTS } from '../core/naming/names';
import { patched } from './patches';

/** In ms. Temporal delays a workflow that begins more than one run per second. */
const MINIMUM_AGE = 1000;

/** The lengths at which runs without the patch have continued as new. */
const UNPATCHED_MAXIMUM_EVENTS = {
  budget: 1000,
  breaker: 1000,
  probingBreaker: 5000,
  election: 1000,
  queue: 500,
  replica: 300,
  throttle: 250,
} as const;

/**
 * Returns true if the run should continue as new. The patch is recorded only then, so that workers of earlier
 * releases can replay an open run. `isOccupied` postpones that, but not beyond the length of a run without the patch.
 */
export function isHistoryLong(workflow: keyof typeof UNPATCHED_MAXIMUM_EVENTS, isOccupied = false): boolean {
  const { historyLength, runStartTime } = workflowInfo();
  if (historyLength >= UNPATCHED_MAXIMUM_EVENTS[workflow]) return true;
  if (historyLength < RUN_MAXIMUM_EVENTS || isOccupied) return false;
  return Date.now() - runStartTime.getTime() >= MINIMUM_AGE && patched('short-histories');
}
