/** Changes of the list of a task's failed steps. */
import type { FailureInfo } from '../../errors/failures';
import { type FailureMark, LEADER_FAILURES_MAXIMUM, type TaskState } from '../state';
import { callStep } from '../../delegation/call-tree';

/** Puts `mark` last. Workflow code handles its failures itself, so its steps are not listed. */
export function withFailure(state: TaskState, mark: FailureMark): TaskState {
  if (state.own && callStep(state, mark.step) === undefined) return state;
  return { ...state, failures: [...(withoutFailure(state, mark.step).failures ?? []), mark] };
}

export function withoutFailure(state: TaskState, step: string): TaskState {
  if (state.failures === undefined) return state;
  const { failures: before, ...rest } = state;
  const failures = before.filter((one) => one.step !== step);
  return failures.length === 0 ? rest : { ...rest, failures };
}

/** Counts a failure of the leader to assign the step or to decide its vote. */
export function withLeaderFailure(
  state: TaskState,
  { step, failure }: { readonly step: string; readonly failure: FailureInfo },
): TaskState {
  const leaderFailures = (state.failures?.find((one) => one.step === step)?.leaderFailures ?? 0) + 1;
  const isFinal = failure.final === true || leaderFailures >= LEADER_FAILURES_MAXIMUM;
  return withFailure(state, isFinal ? { step, final: true } : { step, leaderFailures });
}
