/**
 * Finds the failed work that a task undoes early, which means before it continues past that work. An undo at the end of
 * the task would erase what a second try has done.
 *
 * 1. Failed work is a finally failed step with its calls, or the replaced agents of a step with theirs. A stopped call
 *    counts too, and so does one without which a called task has returned.
 * 2. Work that may still count is left alone: a parked step, a budget stop, and keys that a replacement shares.
 * 3. A failure that no caller has caught is left to the undo of the whole task.
 */
import { uncaughtCall } from '../delegation/call-errors';
import {
  callerState,
  callersOf,
  callsOf,
  hasEnded,
  isClosed,
  isHandoff,
  isStopped,
  subtreeOf,
  wasUnfinished,
} from '../delegation/call-tree';
import { wasStoppedByPerson } from '../delegation/stopped-calls';
import { finalFailure } from '../engine/step-failure';
import { type TaskState, actorOf, assignmentOf, isUndoable, stepState } from '../event-log/state';
import { isToolAgentName } from '../naming/tool-agent';
import type { Step } from '../task/plan';
import { isReplaced, needsOwnKeys } from '../task/replacement';
import {
  type StackEntry,
  type StackedEntry,
  entryKey,
  findCompensation,
  listUnsettled,
} from './compensation-stack';
import { buildsOn, collectIds, hasSameName, selectEntries } from './builds-on';

export interface FailedWork {
  /** The step that has failed, or whose agent was replaced. */
  readonly step: Step;
  /** False if only the work of its replaced agents is undone. */
  readonly isWhole: boolean;
  /** The entries that are not undone yet, in the order of the stack. */
  readonly entries: readonly StackedEntry[];
}

/** Returns the work to undo now. `givenUp`: the unfinished steps after which workflow code has asked for another step. */
export function listFailedWork(
  state: TaskState,
  reassigns: boolean,
  givenUp: ReadonlySet<string> = new Set(),
): FailedWork[] {
  if (state.stack === undefined) return [];
  const hasFailures = givenUp.size > 0 || Object.values(state.steps).some(({ kind }) => kind === 'failed');
  const hasUnwanted = (): boolean => state.plan?.steps.some((step) => isUnwanted(state, step)) === true;
  if (!hasFailures && state.assignments === undefined && !hasUnwanted()) return [];
  const unsettled = listUnsettled(state);
  const visit = (step: Step): FailedWork[] => {
    const isWhole =
      givenUp.has(step.id) ||
      isUnwanted(state, step) ||
      isCaught(state, step, reassigns) ||
      isLeftAfterFailure(state, step);
    const entries = selectFailedEntries(state, { step, isWhole }, unsettled);
    const own = entries.length === 0 ? [] : [{ step, isWhole, entries }];
    if (isWhole) return own;
    const dropped = listDroppedCalls(state, step);
    const others = callsOf(state, step.id).filter((call) => !dropped.includes(call));
    const all = [...own, ...others.flatMap(visit)];
    // The failure may still end the task. Until that is known, only the undos that have begun continue.
    return stepState(state, step.id).kind === 'failed' ? selectBegun(state, all) : all;
  };
  const outermost = (state.plan?.steps ?? []).filter(({ call }) => call === undefined);
  const found = outermost.flatMap(visit);
  const hasResult = !state.own && outermost.every(({ id }) => stepState(state, id).kind === 'completed');
  // No step follows, so the end of the task undoes the rest, in one order with the losers of races.
  return hasResult ? selectBegun(state, found) : found;
}

/** Returns those of `entries` that belong to the failed work. */
export function selectFailedEntries(
  state: TaskState,
  { step, isWhole }: Omit<FailedWork, 'entries'>,
  entries: readonly StackedEntry[],
): StackedEntry[] {
  if (isWhole) return selectEntries(state, step, entries);
  if (assignmentOf(state, step.id) === undefined) return [];
  const ids = collectIds(state, listDroppedCalls(state, step));
  // A replacement gets its own keys when it starts.
  const hasOtherKeys = (entry: StackEntry): boolean => isReplaced(state, entry) || needsOwnKeys(state, step);
  return entries.filter((entry) => (entry.step === step.id ? hasOtherKeys(entry) : ids.has(entry.step)));
}

/** Returns true if an early undo has taken back work on which the step would continue. */
export function isUndoneHalfway(state: TaskState, step: Step): boolean {
  if (step.call?.spare || stepState(state, step.id).kind === 'failed') return false;
  if (isUnwanted(state, step) || isLeftAfterFailure(state, step)) return false;
  if (findCompensation(state, { step: step.id, agent: actorOf(state, step) })?.early) return true;
  return callsOf(state, step.id).some((call) => isUndoneHalfway(state, call));
}

/** Returns true if the failure of `step` is final, and its caller continues after it. */
function isCaught(state: TaskState, step: Step, reassigns: boolean): boolean {
  const { id, call } = step;
  if (call === undefined || !hasEnded(state, id)) return false;
  if (finalFailure(state, step, reassigns) === undefined) return false;
  const caller = stepState(state, call.by);
  if (caller.kind === 'failed' && uncaughtCall(state, { id: call.by }, caller.failure)?.id === id)
    return false;
  if (isClosed(state, id)) return true;
  const callers = callersOf(state, id);
  // A function has effects only through calls, so it can first show whether it catches the failure.
  if (callers[0]?.run !== undefined) return false;
  if (call.place !== undefined) return getsFailure(state, step);
  // The code of an agent may write in its `catch`. A pivot is parked instead if it throws, and a retry repeats the call.
  return !callers.some(({ kind }) => kind === 'pivot');
}

/** Returns true if the model that has made the call gets its failure as a result. */
function getsFailure(state: TaskState, step: Step): boolean {
  if (step.call?.returnsFailure || isToolAgentName(step.agent ?? '')) return true;
  return !isHandoff(step) && wasStoppedByPerson(state, step);
}

/** Returns true if the call was stopped, or if its function has returned without it. */
function isUnwanted(state: TaskState, { id, call }: Step): boolean {
  if (call === undefined || call.spare) return false;
  return (
    isStopped(state, id) || (callerState(state, call.by)?.undoesEarly === true && wasUnfinished(state, id))
  );
}

/** Returns true if the caller has caught a failure and returned without this call, as after a rejected `Promise.all`. */
function isLeftAfterFailure(state: TaskState, { id, call }: Step): boolean {
  if (call === undefined || stepState(state, call.by).kind !== 'completed') return false;
  if (stepState(state, id).kind === 'completed' && !wasUnfinished(state, id)) return false;
  return callsOf(state, call.by).some((one) => stepState(state, one.id).kind === 'failed');
}

/** Returns the calls of the step's replaced agents that its current agent will not reuse. */
function listDroppedCalls(state: TaskState, step: Step): Step[] {
  if (assignmentOf(state, step.id)?.stayingCalls === undefined) return [];
  const spare = callsOf(state, step.id).filter(({ call }) => call?.spare);
  if (stepState(state, step.id).kind === 'completed') return spare;
  const dropped = new Set(spare.filter((one) => one.call?.key === '' || isDoneAgain(state, step, one)));
  const unsettled = listUnsettled(state);
  const entries = new Map(spare.map((one) => [one, selectEntries(state, one, unsettled)]));
  // The loop also visits the calls that it adds.
  for (const earlier of dropped) {
    for (const [one, own] of entries) if (buildsOn(own, entries.get(earlier) ?? [])) dropped.add(one);
  }
  return [...dropped];
}

/** Returns true if the replacement has not reused `spare`, and is about to start a step that may do the same work. */
function isDoneAgain(state: TaskState, caller: Step, spare: Step): boolean {
  // A running attempt may be reusing the call at this moment.
  if (stepState(state, caller.id).kind === 'scheduled') return false;
  const { stack = [] } = state;
  const starting = subtreeOf(state, caller.id)
    .filter(({ id }) => stepState(state, id).kind === 'waiting')
    .map((step) => ({ step: step.id, agent: actorOf(state, step) }))
    .filter((entry) => isUndoable(state, entry));
  return starting.some(({ agent }) => {
    if (hasSameName(agent, selectEntries(state, spare, stack))) return true;
    // Any other name that the step has used belongs to other work. A new name may change anything.
    return !hasSameName(agent, selectEntries(state, caller, stack));
  });
}

function selectBegun(
  { compensations = [], lateUndos = [] }: TaskState,
  works: readonly FailedWork[],
): FailedWork[] {
  if (works.length === 0) return [];
  const begun = new Set([...compensations.filter(({ early }) => early), ...lateUndos].map(entryKey));
  return works.filter(({ entries }) => entries.some((entry) => begun.has(entryKey(entry))));
}
