/** Takes the callers of a task back to an earlier point, for a fork or the retry of a row. */
import type { Step } from '../task/plan';
import { type StepState, type TaskState, stepState } from '../event-log/state';
import { uncaughtCall } from './call-errors';
import { callerState, callsOf, subtreeOf, wasUnfinished } from './call-tree';
import type { CallerState } from './types';

export interface Rewind {
  /** Steps that were undone, or that depend on such steps. */
  readonly undone: ReadonlySet<string>;
  /** Results that a task's function keeps: also the failures that it has caught, only outputs, or none. */
  readonly keeps: 'failures' | 'outputs' | 'nothing';
}

/** Returns `undone` with the completed callers whose outputs rest on one of its steps. */
export function withCallers(state: TaskState, undone: ReadonlySet<string>): Set<string> {
  const all = new Set(undone);
  const isCompleted = (id: string): boolean => stepState(state, id).kind === 'completed';
  // A call comes after its caller in the plan.
  for (const { id, call } of (state.plan?.steps ?? []).toReversed()) {
    if (call === undefined || call.spare || wasUnfinished(state, id)) continue;
    if (all.has(id) && isCompleted(id) && isCompleted(call.by)) all.add(call.by);
  }
  return all;
}

/**
 * Returns the state in which each unfinished caller is back before its first result that no longer holds. Calls
 * that depend on such a result are dropped. Its other open calls become spare, so that a caller that repeats one
 * gets its output or its idempotency keys. Steps that are no calls stay as they are.
 */
export function rewindCalls(state: TaskState, { undone, keeps }: Rewind): TaskState {
  const { plan, calls } = state;
  if (plan === undefined || calls === undefined) return state;
  const kept = new Map(plan.steps.map((step) => [step.id, step]));
  const steps = new Map<string, StepState>(Object.entries(state.steps));
  const callers = new Map<string, CallerState>(Object.entries(calls.callers));
  const isCompleted = (id: string): boolean => stepState(state, id).kind === 'completed';
  const stands = (id: string): boolean => isCompleted(id) && !undone.has(id);

  const rewind = (caller: Step): void => {
    const progress = callerState(state, caller.id);
    if (progress === undefined || stands(caller.id)) return;
    const { since, delivered } = progress;
    const firstOf = (matches: (id: string) => boolean): number => {
      const index = delivered.findIndex(({ step }) => matches(step));
      return index < 0 ? delivered.length : index;
    };
    const valid = firstOf((id) => isCompleted(id) && undone.has(id) && !wasUnfinished(state, id));
    // An agent does not depend on the order of its results, and may decide differently.
    const repeats = caller.run !== undefined && keeps !== 'nothing';
    // A failure that the function threw again, such as after a `finally`, was not caught.
    const now = stepState(state, caller.id);
    const thrown = now.kind === 'failed' ? uncaughtCall(state, caller, now.failure) : undefined;
    const handled = Math.min(
      valid,
      firstOf((id) => id === thrown?.id),
    );
    const prefix = delivered.slice(
      0,
      !repeats ? 0 : keeps === 'failures' ? handled : firstOf((id) => !stands(id)),
    );
    const fixed = new Set(prefix.map(({ step }) => step));
    callers.set(caller.id, { since, delivered: prefix });
    for (const step of callsOf(state, caller.id)) {
      if (step.call === undefined || fixed.has(step.id)) continue;
      if (step.call.after > valid) {
        for (const { id } of [step, ...subtreeOf(state, step.id)])
          for (const map of [kept, steps, callers]) map.delete(id);
        continue;
      }
      kept.set(step.id, { ...step, call: { ...step.call, after: 0, spare: true } });
      if (!stands(step.id)) steps.set(step.id, { kind: 'cancelled' });
      rewind(step);
    }
  };

  for (const step of plan.steps) if (step.call === undefined) rewind(step);
  const assignments = Object.entries(state.assignments ?? {}).filter(([id]) => kept.has(id));
  return {
    ...state,
    plan: { ...plan, steps: [...kept.values()] },
    steps: Object.fromEntries(steps),
    calls: { seed: calls.seed, callers: Object.fromEntries(callers), ended: [] },
    ...(state.assignments && { assignments: Object.fromEntries(assignments) }),
  };
}
