/**
 * Decides how the work of `failed-work.ts` is undone while its task runs, and which steps wait for that.
 *
 * 1. New steps and the callers of the failed work wait for the undo.
 * 2. An undo is late after {@link EARLY_UNDO_PATIENCE}, or when its attempts have run out. It then continues next to the
 *    task, and only new calls of a tool or agent with the same name wait.
 */
import { callersOf, isClosed, subtreeOf } from '../delegation/call-tree';
import { discardReason, rootCause, undoReason } from '../engine/ending';
import type { FailureInfo } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import { type TaskState, actorOf, planStep, stepState } from '../event-log/state';
import type { Step } from '../task/plan';
import { type StackEntry, UndoOrder, isLate, listUnsettled } from './compensation-stack';
import { type FailedWork, hasSameName, listFailedWork, selectFailedEntries } from './failed-work';

/** Time in ms for which an undo holds up its task. A service that is down must not block a failover. */
export const EARLY_UNDO_PATIENCE = 30_000;

export interface EarlyUndo extends FailedWork {
  /** The compensations that may run now, including those that already do. */
  readonly next: readonly StackEntry[];
  readonly isLate: boolean;
}

/** Takes the arguments of {@link listFailedWork}. */
export function listEarlyUndos(
  state: TaskState,
  reassigns: boolean,
  caught?: ReadonlySet<string>,
): EarlyUndo[] {
  return listFailedWork(state, reassigns, caught).map((work) => {
    const next = new UndoOrder(work.entries).next(state.compensations ?? [], state.options?.unwinding);
    return {
      ...work,
      next: isStopping(state, work) ? [] : next,
      isLate: next.every((entry) => isLate(state, entry)),
    };
  });
}

/** Returns true if a cancelled call of the work still runs, and so may still have its effect. */
function isStopping(state: TaskState, { step, entries }: FailedWork): boolean {
  const hasFailed = stepState(state, step.id).kind === 'failed';
  const running = subtreeOf(state, step.id).filter(({ id }) => stepState(state, id).kind === 'scheduled');
  return running.some(({ id }) => hasFailed || entries.some((entry) => entry.step === id));
}

/** Returns true if the next attempt of `step` must wait for one of the undos. */
export function waitsForUndo(state: TaskState, step: Step, undos: readonly EarlyUndo[]): boolean {
  const isNew = state.attempted?.[step.id] !== true;
  return undos.some((undo) => {
    if (undo.isLate) return isNew && hasSameName(actorOf(state, step), undo.entries);
    return isNew || [undo.step, ...callersOf(state, undo.step.id)].some(({ id }) => id === step.id);
  });
}

/** Returns the `reason` that the compensation of `entry` gets. */
export function earlyUndoReason(state: TaskState, { step }: FailedWork, entry: StackEntry): FailureInfo {
  const now = stepState(state, step.id);
  const isCallOfCode = step.call !== undefined && step.call.place === undefined;
  const mayFailTask = now.kind === 'failed' && isCallOfCode && !isClosed(state, step.id);
  if (!mayFailTask) return discardReason(state, entry);
  return undoReason(state, rootCause(state, { kind: 'failed', step, failure: now.failure }));
}

const TIMER_PREFIX = 'undo of ';

/** Returns the summary of the timer after which the undo of the failed work of `step` is late. */
export function earlyUndoTimer(step: string): string {
  return `${TIMER_PREFIX}${step}`;
}

/** Returns the events of such a timer, or undefined for any other timer. */
export function lateUndoEvents(state: TaskState, summary: string): TaskEvent[] | undefined {
  if (!summary.startsWith(TIMER_PREFIX)) return undefined;
  const failed = planStep(state, summary.slice(TIMER_PREFIX.length));
  if (failed === undefined) return [];
  return selectFailedEntries(state, failed, listUnsettled(state))
    .filter((entry) => !isLate(state, entry))
    .map(({ step, agent }) => ({ type: 'compensationLate', step, agent }));
}
