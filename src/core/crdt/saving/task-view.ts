/** Collects the unsaved changes that happened before a step. Every kind of work gets its view here. */
import { callStep, callerState, callersOf } from '../../delegation/call-tree';
import type { TaskState } from '../../event-log/state';
import type { Causes, HandedChanges, SpareSteps, TaskView } from '../../task/causes';
import type { Step } from '../../task/plan';
import type { ArtifactReference } from '../../values/stored';
import { omitUndefined } from '../../values/omit-undefined';
import { listLatestLearned, listUndone, orderOf, positionOf } from './learned';
import { findHanded } from './rounds';

/** Returns undefined if `step` shares no knowledge. A step that has not started, or is not in the plan, sees all steps. */
export function collectView(state: TaskState, step: string): TaskView | undefined {
  const learned = listLatestLearned(state, step);
  if (learned === undefined) return undefined;
  const callers = listHanded(state, step);
  const replaced = listLatestReplaced(state);
  const order = orderOf(state, step);
  const hidden = order === undefined ? listUndone(state) : (order.hidden ?? []);
  const others: Omit<Causes, 'saw'> = {
    ...(hidden.length > 0 && { hidden }),
    ...(callers.length > 0 && { callers }),
    ...(replaced.length > 0 && { replaced }),
    ...omitUndefined({
      earlier: state.learning?.earlier,
      spare: listSpare(state),
      ofMap: state.mapped?.view,
    }),
  };
  if (Object.keys(others).length === 0) return { learned };
  const saw = order?.saw ?? state.learning?.count ?? 0;
  return { learned, causes: { saw, ...others } };
}

/** Returns the view of a vote, a map or the aggregator, or undefined if the task has no unsaved changes for it. */
export function viewIfChanged(state: TaskState, step: string): TaskView | undefined {
  const view = collectView(state, step);
  const isEmpty = view?.learned.length === 0 && view.causes === undefined;
  return isEmpty ? undefined : view;
}

/** Returns the steps with changes in and below spare calls, or undefined if there are none. */
export function listSpare(state: TaskState): SpareSteps | undefined {
  const { steps = {}, replaced = {} } = state.learning ?? {};
  const changed = Object.keys(steps).filter((id) => positionOf(steps[id]) !== undefined);
  const spare = new Map<string, string[]>();
  for (const id of [...changed, ...Object.keys(replaced)]) {
    for (const { call } of listCallsAbove(state, id)) {
      if (call?.spare) spare.set(call.by, [...(spare.get(call.by) ?? []), id]);
    }
  }
  return spare.size === 0 ? undefined : Object.fromEntries(spare);
}

/** Returns `step` and its callers, the nearest first. Empty if `step` is no call. */
function listCallsAbove(state: TaskState, step: string): Step[] {
  const own = callStep(state, step);
  return own === undefined ? [] : [own, ...callersOf(state, step)];
}

/** Returns the changes of the callers above `step`, the outermost first. */
function listHanded(state: TaskState, step: string): HandedChanges[] {
  const calls = listCallsAbove(state, step);
  return calls.toReversed().flatMap((one) => {
    const { round, changes } = findHanded(state, one) ?? {};
    if (one.call === undefined || changes === undefined) return [];
    const { by } = one.call;
    const { saw = 0, hidden: atStart = [] } = orderOf(state, by) ?? {};
    const hidden = [...atStart, ...(callerState(state, by)?.rounds?.hidden ?? [])];
    return [{ step: by, round: round?.number ?? 0, saw, changes, ...(hidden.length > 0 && { hidden }) }];
  });
}

function listLatestReplaced({ learning }: TaskState): ArtifactReference[] {
  const all = Object.values(learning?.replaced ?? {});
  const followed = new Set(all.flatMap(({ follows }) => follows));
  const latest = all.filter(({ artifact }) => !followed.has(artifact));
  return latest.map(({ artifact, bytes }) => ({ artifact, bytes }));
}
