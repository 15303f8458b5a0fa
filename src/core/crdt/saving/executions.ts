/**
 * Carries the order of a task's changes into its next execution: a resume, a fork or the retry of a row.
 *
 * The completed steps have saved, but an agent that continues has not. Their order keeps its earlier changes from
 * overwriting those of its delegates.
 */
import { callsOf } from '../../delegation/call-tree';
import { type TaskState, stepState } from '../../event-log/state';
import type { EarlierExecution, LearningState, StepOrder } from '../../task/step-changes';
import { isReplaced } from '../../task/replacement';
import { listCompletedWithChanges, positionOf, selectLatest } from './learned';

/**
 * Returns `next`, the first state of the execution after `ended`, with its `learning`. `skipsUsers`: true if the next
 * execution must not save the changes that the completed steps have made for users.
 */
export function withOrderOf(
  ended: TaskState,
  next: TaskState,
  { skipsUsers }: { readonly skipsUsers: boolean },
): TaskState {
  if (ended.learning === undefined) return next;
  const { count, earlier } = ended.learning;
  const steps: Record<string, StepOrder> = {};
  const dropped = [...(earlier?.dropped ?? [])];
  const firstToRunAgain = findFirstToRunAgain(ended, next);
  for (const [id, order] of Object.entries(ended.learning.steps)) {
    const earlierAt = positionOf(order);
    const { saw } = order;
    if (earlierAt !== undefined && isKept(ended, next, id)) {
      steps[id] = { saw, earlierAt };
      continue;
    }
    if (earlierAt !== undefined) dropped.push(earlierAt);
    // A step that has seen one that runs again must see that one's new changes.
    if (continues(ended, next, id) && saw <= firstToRunAgain) steps[id] = { saw };
  }
  const latest = selectLatest(listCompletedWithChanges(ended));
  const all: EarlierExecution[] = [
    ...(earlier?.executions ?? []),
    ...(latest.length > 0 ? [{ latest: { value: latest } }] : []),
  ];
  const executions = skipsUsers ? all.map((one) => ({ ...one, skipsUsers })) : all;
  const replaced = Object.entries(ended.learning.replaced ?? {}).filter(([id]) => keepsRows(ended, next, id));
  const learning: LearningState = {
    count,
    steps,
    ...(executions.length > 0 && { earlier: { executions, ...(dropped.length > 0 && { dropped }) } }),
    ...(replaced.length > 0 && { replaced: Object.fromEntries(replaced) }),
  };
  return count === 0 && Object.keys(steps).length === 0 ? next : { ...next, learning };
}

/** Returns true if the step keeps its place: it has calls to reuse, or it has the same keys and so the same recorded read. */
function continues(ended: TaskState, next: TaskState, id: string): boolean {
  if (!Object.hasOwn(next.steps, id) || stepState(next, id).kind === 'completed') return false;
  return callsOf(next, id).length > 0 || next.root === ended.root;
}

/** Returns the lowest position of a step that had completed with changes, and that the next execution runs again. */
function findFirstToRunAgain(ended: TaskState, next: TaskState): number {
  const positions = Object.entries(ended.learning?.steps ?? {}).flatMap(([id, order]) =>
    stepState(next, id).kind === 'completed' ? [] : (positionOf(order) ?? []),
  );
  return Math.min(...positions);
}

function isKept(ended: TaskState, next: TaskState, id: string): boolean {
  const isUndone = ended.compensations?.some((one) => one.step === id && !isReplaced(ended, one)) === true;
  return stepState(next, id).kind === 'completed' && !isUndone;
}

/** A resume keeps the task's root, and continues the rows of all its maps. A fork runs an unfinished map again. */
function keepsRows(ended: TaskState, next: TaskState, map: string): boolean {
  return next.root === ended.root || stepState(next, map).kind === 'completed';
}
