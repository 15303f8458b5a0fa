/**
 * Decides which changes to knowledge a step sees.
 *
 * 1. In a task with `sharesKnowledge`, a step sees the steps that had completed when it was first scheduled.
 * 2. The stored changes of a step lead to the steps that it saw. So a request names only the latest steps that ran
 *    in parallel, and not all before them.
 */
import type { Stored } from '../../values/stored';
import { type StepState, type TaskState, stepState } from '../../event-log/state';
import {
  type ChangesReference,
  type LearnedStep,
  type StepOrder,
  isChangesReference,
} from '../../task/step-changes';
import { callersOf } from '../../delegation/call-tree';

export function orderOf({ learning }: TaskState, step: string): StepOrder | undefined {
  return learning !== undefined && Object.hasOwn(learning.steps, step) ? learning.steps[step] : undefined;
}

/** The option of a called task applies to the steps inside it. */
function sharesKnowledge(state: TaskState, step: string): boolean {
  return (
    state.plan?.sharesKnowledge === true || callersOf(state, step).some(({ run }) => run?.sharesKnowledge)
  );
}

/** Fixes what `step` sees, unless an earlier attempt has done that. */
export function withViewFixed(state: TaskState, step: string): TaskState {
  if (!sharesKnowledge(state, step) || orderOf(state, step) !== undefined) return state;
  const { count = 0, steps } = state.learning ?? {};
  return { ...state, learning: { count, steps: { ...steps, [step]: { saw: count } } } };
}

/** Reverts {@link withViewFixed}. */
export function withoutView(state: TaskState, step: string): TaskState {
  if (state.learning === undefined) return state;
  const { learning, ...rest } = state;
  const { [step]: _order, ...steps } = learning.steps;
  return Object.keys(steps).length === 0 ? rest : { ...rest, learning: { ...learning, steps } };
}

/** Shows the changes of a completed step to those that start later. */
export function withLearned(state: TaskState, step: string, knowledge: Stored | undefined): TaskState {
  const order = orderOf(state, step);
  if (order === undefined || !isChangesReference(knowledge)) return withoutView(state, step);
  const { count = 0, steps } = state.learning ?? {};
  return { ...state, learning: { count: count + 1, steps: { ...steps, [step]: { ...order, at: count } } } };
}

/**
 * Returns the latest steps that `step` sees. The one that saw most leads to all others. Returns undefined if the task
 * does not share knowledge.
 */
export function listLatestLearned(state: TaskState, step: string): LearnedStep[] | undefined {
  if (!sharesKnowledge(state, step)) return undefined;
  const { count = 0, steps = {} } = state.learning ?? {};
  const end = orderOf(state, step)?.saw ?? count;
  const seen = Object.entries(steps).flatMap(([id, { at = end, saw }]) => {
    const done = stepState(state, id);
    if (at >= end || done.kind !== 'completed' || !isChangesReference(done.knowledge)) return [];
    return [{ at, saw, changes: { artifact: done.knowledge.artifact, bytes: done.knowledge.bytes } }];
  });
  const start = Math.max(0, ...seen.map(({ saw }) => saw));
  return seen.filter(({ at }) => at >= start).sort((a, b) => a.at - b.at);
}

/**
 * Returns a completed step for the next execution of a task that has ended. The agents have its decisions and the
 * team's changes. The changes for users are saved only when the task completes.
 */
export function withoutSaved(step: StepState & { kind: 'completed' }, hasCompleted: boolean): StepState {
  const { decisions: _decisions, knowledge, ...rest } = step;
  if (hasCompleted || !isChangesReference(knowledge) || !knowledge.hasUsers) return rest;
  const unsaved: ChangesReference = { ...knowledge, isTeamSaved: true };
  return { ...rest, knowledge: unsaved };
}
