/** Reads from a task's state which step called which, and which calls still matter. */
import type { Plan, Step } from '../task/plan';
import { type TaskState, stepState } from '../event-log/state';
import type { CallerState, Delivery } from './types';

interface Tree {
  readonly steps: Map<string, Step>;
  readonly calls: Map<string, Step[]>;
}

const NO_PLAN: Plan = { steps: [] };
const trees = new WeakMap<Plan, Tree>();
const deliveredIds = new WeakMap<readonly Delivery[], ReadonlySet<string>>();

function treeOf({ plan = NO_PLAN }: TaskState): Tree {
  let tree = trees.get(plan);
  if (tree !== undefined) return tree;
  trees.set(plan, (tree = { steps: new Map(), calls: new Map() }));
  for (const step of plan.steps) {
    tree.steps.set(step.id, step);
    if (step.call === undefined) continue;
    const siblings = tree.calls.get(step.call.by);
    if (siblings === undefined) tree.calls.set(step.call.by, [step]);
    else siblings.push(step);
  }
  return tree;
}

/** Returns the step `id` if it is a call. */
export function callStep(state: TaskState, id: string): Step | undefined {
  const step = state.calls && treeOf(state).steps.get(id);
  return step?.call && step;
}

/** Returns the steps that `caller` added, in their order. */
export function callsOf(state: TaskState, caller: string): readonly Step[] {
  return (state.calls && treeOf(state).calls.get(caller)) ?? [];
}

/** Returns all direct and indirect calls of `caller`. */
export function subtreeOf(state: TaskState, caller: string): Step[] {
  return callsOf(state, caller).flatMap((step) => [step, ...subtreeOf(state, step.id)]);
}

/** Returns the callers above the step `id`, the nearest first. */
export function callersOf(state: TaskState, id: string): Step[] {
  const by = callStep(state, id)?.call?.by;
  const caller = by === undefined ? undefined : treeOf(state).steps.get(by);
  return caller === undefined ? [] : [caller, ...callersOf(state, caller.id)];
}

export function callerState({ calls }: TaskState, caller: string): CallerState | undefined {
  return calls !== undefined && Object.hasOwn(calls.callers, caller) ? calls.callers[caller] : undefined;
}

/** Returns the calls that `caller` still waits for. */
export function openCalls(state: TaskState, caller: string): Step[] {
  const delivered = deliveredTo(state, caller);
  return callsOf(state, caller).filter(({ id, call }) => !delivered.has(id) && !call?.spare);
}

function deliveredTo(state: TaskState, caller: string): ReadonlySet<string> {
  const { delivered = [] } = callerState(state, caller) ?? {};
  let ids = deliveredIds.get(delivered);
  if (ids === undefined) deliveredIds.set(delivered, (ids = new Set(delivered.map(({ step }) => step))));
  return ids;
}

/** Returns true for a call that no caller waits for. It never starts again. */
export function isClosed(state: TaskState, id: string): boolean {
  const call = callStep(state, id)?.call;
  if (call === undefined) return false;
  if (call.spare || deliveredTo(state, call.by).has(id)) return true;
  return hasEnded(state, call.by) || isClosed(state, call.by);
}

/** Returns true if the step has its final outcome. A step that a budget stopped may continue. */
export function hasEnded(state: TaskState, id: string): boolean {
  const now = stepState(state, id);
  return now.kind === 'completed' || (now.kind === 'failed' && now.failure.short === undefined);
}

/** Returns true if a person or a signal has stopped the call. See `stopped-calls.ts`. */
export function isStopped(state: TaskState, id: string): boolean {
  return callStep(state, id)?.call?.stoppedBy !== undefined;
}

/** Returns true for a call that did not finish in time: before its stop, its caller's return, or the end of its race. */
export function wasUnfinished(state: TaskState, id: string): boolean {
  const { by, stoppedBy } = callStep(state, id)?.call ?? {};
  if (stoppedBy !== undefined) return true;
  return by !== undefined && callerState(state, by)?.unfinished?.includes(id) === true;
}

/** Returns true if a task that completes must undo the step: it, or a caller above it, did not complete in time. */
export function isDiscarded(state: TaskState, id: string): boolean {
  const call = callStep(state, id)?.call;
  if (stepState(state, id).kind !== 'completed' || call?.spare || wasUnfinished(state, id)) return true;
  // The function of the task is still running when a pivot completes.
  return (
    call !== undefined && !isMainFunction(treeOf(state).steps.get(call.by)) && isDiscarded(state, call.by)
  );
}

/** Returns true if the step is sure to be discarded, also while its callers run: it or one of them was given up. */
export function willBeDiscarded(state: TaskState, id: string): boolean {
  const call = callStep(state, id)?.call;
  if (call?.spare || wasUnfinished(state, id)) return true;
  const isOver = hasEnded(state, id) || isClosed(state, id);
  if (isOver && stepState(state, id).kind !== 'completed') return true;
  return call !== undefined && willBeDiscarded(state, call.by);
}

/** Returns true for the function of the task itself, and false for that of a called task. */
export function isMainFunction(step: Step | undefined): boolean {
  return step?.run !== undefined && step.call === undefined;
}

/** Returns true if a model has handed its conversation to the step. */
export function isHandoff({ conversation, call }: Step): boolean {
  return conversation !== undefined && call?.place !== undefined;
}
