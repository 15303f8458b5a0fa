/** Determines what is left to do after an execution was terminated, and when it is safe to start. */
import type { Resume } from '../task/resume-input';
import { policyOfStep } from '../attempt/policy';
import type { StackEntry } from './compensation-stack';
import { type TaskState, agentOf, mustComplete, planStep, policyOf, stepState } from '../event-log/state';

/**
 * Returns true if there are steps or saves to undo, steps to finish after a pivot, or a lock or a queue's key that may
 * still be held. The undo of a completed task must always reach its end.
 */
export function needsResume(state: TaskState): boolean {
  const { stack = [], compensations = [] } = state;
  const settled = compensations.filter(({ kind }) => kind === 'undone' || kind === 'skipped').length;
  if (state.takenBack || settled < stack.length || state.options?.lock !== undefined) return true;
  if (state.queue?.held || state.rowSaves !== undefined || state.saving !== undefined) return true;
  return (
    mustComplete(state) &&
    state.plan?.steps.some(({ id }) => stepState(state, id).kind !== 'completed') === true
  );
}

/**
 * Returns the earliest time, in ms since 1970, at which no work of a terminated execution can still be
 * running. Work that was in flight may run until its time limit.
 */
export function safeToResumeAt({ snapshot, origin }: Resume<TaskState>): number {
  if (origin.kind !== 'terminated') return 0;
  const { compensations = [] } = snapshot;
  const acting = Object.entries(snapshot.steps).flatMap(([id, step]) => {
    const planned = planStep(snapshot, id);
    // A map waits for its batch itself.
    if (step.kind !== 'scheduled' || planned?.agent === undefined || planned.map) return [];
    const policy = policyOf(snapshot, agentOf(snapshot, planned) ?? planned.agent);
    return policy === undefined ? [] : [policyOfStep(policy, planned.policy).startToClose];
  });
  const undoing = compensations.flatMap((one) => (one.kind === 'running' ? [undoLimit(snapshot, one)] : []));
  const limits = [...acting, ...undoing];
  return limits.length === 0 ? 0 : origin.at + Math.max(...limits);
}

/** Returns the longest duration of one attempt of a compensation, in ms. */
export function undoLimit(state: TaskState, { step, agent }: StackEntry): number {
  const { compensate, map } = planStep(state, step) ?? {};
  if (map !== undefined) return 0;
  const policy = compensate ? policyOf(state, compensate.agent) : policyOf(state, agent)?.compensation;
  return policy?.startToClose ?? 0;
}
