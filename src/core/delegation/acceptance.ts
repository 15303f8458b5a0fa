/**
 * The decision `accept`: the recorded calls of a parked caller count for the calls that its changed code makes.
 *
 * 1. It applies only to the changes in the caller's failure. Any other change parks the caller again.
 * 2. Only the key of a call changes. Its input and result stay, so nothing repeats and an undo gets the recorded input.
 * 3. The first key still matches, so a rollback needs no decision.
 */
import type { FailureInfo } from '../errors/failures';
import { type TaskState, planStep, resolutionsOf, stepState } from '../event-log/state';
import { inputHash } from '../task/approval';
import type { Step } from '../task/plan';

/** Identifies the changes that a person has seen. */
export function hashChanges({ changes = [] }: FailureInfo): string {
  return inputHash(changes.map(({ step, key }) => [step, key])).slice(0, 32);
}

/** Returns the reason why a person cannot accept the calls of `step`, or undefined if they can. */
export function findAcceptObstacle(state: TaskState, step: string): string | undefined {
  const now = stepState(state, step);
  const changes = now.kind === 'parked' ? now.failure.changes : undefined;
  if (changes === undefined) return 'only calls with another input, `instruction` or `id` can be accepted';
  const asking = changes.find((change) => stepState(state, change.step).kind === 'awaitingApproval');
  return asking && `the approval of "${asking.step}" is open, and must be answered first`;
}

/** Returns how often a person has accepted calls of `caller`. These decisions do not count as retries. */
export function countAcceptances(state: TaskState, caller: string): number {
  return resolutionsOf(state, `${caller}/accepted`);
}

/** Returns the state in which the changed calls have their new keys. */
export function withAcceptedCalls(state: TaskState, { changes = [] }: FailureInfo): TaskState {
  const caller = planStep(state, changes[0]?.step ?? '')?.call?.by;
  if (state.plan === undefined || caller === undefined) return state;
  const resolutions = { ...state.resolutions, [`${caller}/accepted`]: countAcceptances(state, caller) + 1 };
  const keys = new Map(changes.map(({ step, key }) => [step, key]));
  const accept = (step: Step): Step => {
    const { call } = step;
    const key = keys.get(step.id);
    if (call === undefined || key === undefined) return step;
    return { ...step, call: { ...call, key, firstKey: call.firstKey ?? call.key } };
  };
  return { ...state, resolutions, plan: { ...state.plan, steps: state.plan.steps.map(accept) } };
}
