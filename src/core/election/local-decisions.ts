/** Decisions that a task from `defineTask` makes without the leader's queue, because no agent takes part. */
import type { TaskEvent } from '../event-log/event';
import type { ArbitrateRequest, AssignRequest, LeaderOutcome, PlanRequest } from './leader-requests';
import type { TaskState } from '../event-log/state';

export type LocalWork =
  | { readonly kind: 'plan'; readonly request: PlanRequest }
  | { readonly kind: 'assign'; readonly request: AssignRequest }
  | { readonly kind: 'arbitrate'; readonly request: ArbitrateRequest };

export type LocalDecisionRequest = LocalWork & {
  readonly step: string;
  /** The highest term that the task has seen. */
  readonly term: number;
  /** The event of this request. */
  readonly requested: TaskEvent;
};

/** The result of the local activity. It repeats part of the request, which history does not store. */
export interface LocalDecision<Outcome = LeaderOutcome>
  extends Pick<LocalDecisionRequest, 'kind' | 'step' | 'requested'> {
  readonly outcome: Outcome;
}

/** Returns `work` if the task is from `defineTask`, as all rows of batches are. */
export function localWork({ defined, row }: TaskState, work: LocalWork): LocalWork | undefined {
  return defined || row !== undefined ? work : undefined;
}

/**
 * Returns the events of a result that needs no activity, because the task's definition names its step. They
 * come directly before `taskCompleted`.
 */
export function resultEvents({ defined, aggregated, term }: TaskState): TaskEvent[] {
  if (!defined || aggregated !== undefined) return [];
  return [
    { type: 'aggregateRequested', term },
    { type: 'aggregated', by: 'leader', term },
  ];
}
