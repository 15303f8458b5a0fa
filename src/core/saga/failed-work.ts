/**
 * Finds the failed work that a task undoes early, which means before it continues past that work. An undo at the end of
 * the task would erase what a second try has done.
 *
 * 1. Failed work is a finally failed step with its calls, or the replaced agents of a step with theirs.
 * 2. Work that may still count is left alone: a parked step, a budget stop, and keys that a replacement shares.
 * 3. A failure that no caller has caught is left to the undo of the whole task.
 */
import { callersOf, callsOf, hasEnded, isClosed, subtreeOf } from '../delegation/call-tree';
import { finalFailure } from '../engine/step-failure';
import { type TaskState, actorOf, assignmentOf, stepState } from '../event-log/state';
import { isToolAgentName, shortAgentName } from '../naming/tool-agent';
import type { Step } from '../task/plan';
import { isReplaced, needsOwnKeys } from '../task/replacement';
import { type StackEntry, type StackedEntry, listUnsettled, sameEntry } from './compensation-stack';

export interface FailedWork {
  /** The step that has failed, or whose agent was replaced. */
  readonly step: Step;
  /** The entries that are not undone yet, in the order of the stack. */
  readonly entries: readonly StackedEntry[];
}

/** Returns the work to undo now. `caught`: the failed steps after which workflow code has asked for another step. */
export function listFailedWork(
  state: TaskState,
  reassigns: boolean,
  caught?: ReadonlySet<string>,
): FailedWork[] {
  if (state.stack === undefined) return [];
  const hasFailures = Object.values(state.steps).some(({ kind }) => kind === 'failed');
  if (!hasFailures && state.assignments === undefined) return [];
  const unsettled = listUnsettled(state);
  const found: FailedWork[] = [];
  const visit = (step: Step): void => {
    const hasFailed = stepState(state, step.id).kind === 'failed';
    if (hasFailed && !isCaught(state, step, reassigns, caught)) return;
    const entries = selectFailedEntries(state, step, unsettled);
    if (entries.length > 0) found.push({ step, entries });
    if (hasFailed) return;
    const dropped = listDroppedCalls(state, step);
    for (const call of callsOf(state, step.id)) if (!dropped.includes(call)) visit(call);
  };
  const outermost = (state.plan?.steps ?? []).filter(({ call }) => call === undefined);
  for (const step of outermost) visit(step);
  const hasResult = !state.own && outermost.every(({ id }) => stepState(state, id).kind === 'completed');
  // No step follows, so the end of the task undoes the rest, in one order with the losers of races.
  return hasResult ? found.filter((work) => hasBegun(state, work)) : found;
}

/** Returns those of `entries` that belong to the failed work of `step`. */
export function selectFailedEntries(
  state: TaskState,
  step: Step,
  entries: readonly StackedEntry[],
): StackedEntry[] {
  if (stepState(state, step.id).kind === 'failed') return selectEntries(state, step, entries);
  if (assignmentOf(state, step.id) === undefined) return [];
  const ids = collectIds(state, listDroppedCalls(state, step));
  // A replacement gets its own keys when it starts.
  const hasOtherKeys = (entry: StackEntry): boolean => isReplaced(state, entry) || needsOwnKeys(state, step);
  return entries.filter((entry) => (entry.step === step.id ? hasOtherKeys(entry) : ids.has(entry.step)));
}

/** Returns true if the failure of `step` is final, and its caller continues after it. */
function isCaught(state: TaskState, step: Step, reassigns: boolean, caught?: ReadonlySet<string>): boolean {
  const { id, call } = step;
  if (!hasEnded(state, id) || finalFailure(state, step, reassigns) === undefined) return false;
  if (call === undefined) return caught?.has(id) === true;
  if (isClosed(state, id)) return true;
  const callers = callersOf(state, id);
  // A function has no effects of its own, so it can first show whether it catches the failure.
  if (callers[0]?.run !== undefined) return false;
  if (call.place !== undefined) return call.returnsFailure ?? isToolAgentName(step.agent ?? '');
  // The code of an agent may write in its `catch`. A pivot is parked instead if it throws, and a retry repeats the call.
  return !callers.some(({ kind }) => kind === 'pivot');
}

/** Returns the calls of the step's replaced agents that its current agent will not reuse. */
function listDroppedCalls(state: TaskState, step: Step): Step[] {
  if (assignmentOf(state, step.id)?.stayingCalls === undefined) return [];
  const spare = callsOf(state, step.id).filter(({ call }) => call?.spare);
  if (hasEnded(state, step.id)) return spare;
  const dropped = new Set(spare.filter((one) => one.call?.key === '' || isDoneAgain(state, step, one)));
  const unsettled = listUnsettled(state);
  const entries = new Map(spare.map((one) => [one, selectEntries(state, one, unsettled)]));
  // The loop also visits the calls that it adds.
  for (const earlier of dropped) {
    for (const [one, own] of entries) if (buildsOn(own, entries.get(earlier) ?? [])) dropped.add(one);
  }
  return [...dropped];
}

/** Returns true if `later` has used a tool or agent after `earlier`. The undo of `earlier` could then erase its work. */
function buildsOn(later: readonly StackedEntry[], earlier: readonly StackedEntry[]): boolean {
  return later.some(({ agent, group }) =>
    hasSameName(
      agent,
      earlier.filter((one) => one.group < group),
    ),
  );
}

/** Returns those of `entries` that belong to the step or its calls. */
function selectEntries(state: TaskState, step: Step, entries: readonly StackedEntry[]): StackedEntry[] {
  const ids = collectIds(state, [step]);
  return entries.filter((entry) => ids.has(entry.step));
}

/** Returns true if the replacement has not reused `spare`, and is about to call one of its tools or agents again. */
function isDoneAgain(state: TaskState, caller: Step, spare: Step): boolean {
  // A running attempt may be reusing the call at this moment.
  if (stepState(state, caller.id).kind === 'scheduled') return false;
  const entries = selectEntries(state, spare, listUnsettled(state));
  return subtreeOf(state, caller.id).some(
    (step) => stepState(state, step.id).kind === 'waiting' && hasSameName(actorOf(state, step), entries),
  );
}

/** Returns true if one of the entries is from this agent, or from any agent's tool with the same name. */
export function hasSameName(agent: string, entries: readonly StackEntry[]): boolean {
  return entries.some((entry) => shortAgentName(entry.agent) === shortAgentName(agent));
}

function hasBegun({ compensations = [], lateUndos = [] }: TaskState, { entries }: FailedWork): boolean {
  const begun = [...compensations.filter(({ early }) => early), ...lateUndos];
  return entries.some((entry) => begun.some((one) => sameEntry(one, entry)));
}

/** Returns the ids of the steps and of all calls below them. */
function collectIds(state: TaskState, steps: readonly Step[]): Set<string> {
  return new Set(steps.flatMap((step) => [step, ...subtreeOf(state, step.id)]).map(({ id }) => id));
}
