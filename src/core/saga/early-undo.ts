/**
 * Decides how the work of `failed-work.ts` is undone while its task runs, and which steps wait for that.
 *
 * 1. New steps and the callers of the failed work wait for the undo.
 * 2. An undo is late after {@link EARLY_UNDO_PATIENCE}, or when its attempts have run out. It then continues next to the
 *    task. It could overwrite later work, so steps that may write still wait, unless a person releases them.
 * 3. Compensations never wait for a late undo.
 */
import { callersOf, isClosed, isStopped, subtreeOf } from '../delegation/call-tree';
import { discardReason, rootCause, undoReason } from '../engine/ending';
import type { FailureInfo } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import { type TaskState, actorOf, isUndoable, planStep, stepState } from '../event-log/state';
import { mayRunUntilWrite, mayWrite } from '../task/may-write';
import type { Step } from '../task/plan';
import { type StackEntry, UndoOrder, isLate, listUnsettled, sameEntry } from './compensation-stack';
import { type FailedWork, listFailedWork, selectFailedEntries } from './failed-work';
import { MAP_WORKFLOW } from '../naming/names';
import { hasSameName } from './builds-on';

/** Time in ms for which an undo holds up all steps. A service that is down must not block those that only read. */
export const EARLY_UNDO_PATIENCE = 30_000;

/**
 * The work that waits for a late undo:
 *
 * - `holdsWrites`: steps that may write. A model agent still runs until its first write, so that it can answer.
 * - `holdsWriters`: the same without that exception, for a local run. A row that waits continues as a task.
 * - `holdsName`: new steps with the same name. Histories up to 0.7.0 have this rule, and ask no person while the undo runs.
 */
export type LateUndoRule = 'holdsWrites' | 'holdsWriters' | 'holdsName';

export interface EarlyUndo extends FailedWork {
  /** The compensations that may run now, including those that already do. */
  readonly next: readonly StackEntry[];
  readonly isLate: boolean;
}

/** Takes the arguments of {@link listFailedWork}. */
export function listEarlyUndos(
  state: TaskState,
  reassigns: boolean,
  givenUp?: ReadonlySet<string>,
): EarlyUndo[] {
  return listFailedWork(state, reassigns, givenUp).map((work) => {
    const next = new UndoOrder(work.entries).next(state.compensations ?? [], state.options?.unwinding);
    return {
      ...work,
      next: isStopping(state, work) ? [] : next,
      isLate: next.every((entry) => isLate(state, entry)),
    };
  });
}

/** Returns true if a cancelled call of the work still runs, and so may still have its effect. */
function isStopping(state: TaskState, { step, isWhole, entries }: FailedWork): boolean {
  if (isWhole && stepState(state, step.id).kind === 'scheduled') return true;
  const running = subtreeOf(state, step.id).filter(({ id }) => stepState(state, id).kind === 'scheduled');
  return running.some(({ id }) => isWhole || entries.some((entry) => entry.step === id));
}

/** Returns true if the next attempt of `step` must wait for one of the undos. */
export function waitsForUndo(
  state: TaskState,
  step: Step,
  undos: readonly EarlyUndo[],
  rule: LateUndoRule = 'holdsWriters',
): boolean {
  const isNew = state.attempted?.[step.id] !== true;
  return undos.some((undo) => {
    if (!undo.isLate)
      return isNew || [undo.step, ...callersOf(state, undo.step.id)].some(({ id }) => id === step.id);
    if (isReleased(state, undo)) return false;
    if (rule === 'holdsName') return isNew && mayHaveSameName(state, step, undo.entries);
    return mayWrite(state, step) && !(rule === 'holdsWrites' && mayRunUntilWrite(state, step));
  });
}

function isReleased({ lateUndos = [] }: TaskState, { entries }: EarlyUndo): boolean {
  const own = lateUndos.filter((one) => entries.some((entry) => sameEntry(one, entry)));
  return own.length > 0 && own.every(({ released }) => released);
}

/** The state does not show the agents in the rows of a map, so a map may have any name. */
function mayHaveSameName(state: TaskState, step: Step, entries: readonly StackEntry[]): boolean {
  const agent = actorOf(state, step);
  if (step.map !== undefined || hasSameName(agent, entries)) return true;
  return hasSameName(MAP_WORKFLOW, entries) && isUndoable(state, { step: step.id, agent });
}

/** Returns true for the failed call of an agent's code, which has not shown yet whether it catches the failure. */
export function mayFailCaller(state: TaskState, { step, isWhole }: FailedWork): boolean {
  if (isClosed(state, step.id) || isStopped(state, step.id)) return false;
  return isWhole && step.call !== undefined && step.call.place === undefined;
}

/** Returns the `reason` that the compensation of `entry` gets. */
export function earlyUndoReason(state: TaskState, work: FailedWork, entry: StackEntry): FailureInfo {
  const { step } = work;
  const now = stepState(state, step.id);
  if (now.kind !== 'failed' || !mayFailCaller(state, work)) return discardReason(state, entry);
  return undoReason(state, rootCause(state, { kind: 'failed', step, failure: now.failure }));
}

/** Returns the summary of the timer after which the undo of the work is late. */
export function earlyUndoTimer({ step, isWhole }: FailedWork, rule: LateUndoRule = 'holdsWrites'): string {
  const undo = isWhole ? `undo of ${step.id}` : `undo of replaced agents in ${step.id}`;
  return rule === 'holdsName' ? undo : `wait for the ${undo}`;
}

/** Returns the events of such a timer, or undefined for any other timer. */
export function lateUndoEvents(state: TaskState, summary: string): TaskEvent[] | undefined {
  const [, asks, replaced, id] = /^(wait for the )?undo of (replaced agents in )?(.+)$/.exec(summary) ?? [];
  const failed = id === undefined ? undefined : planStep(state, id);
  if (failed === undefined) return undefined;
  return selectFailedEntries(state, { step: failed, isWhole: replaced === undefined }, listUnsettled(state))
    .filter((entry) => !isLate(state, entry))
    .map(({ step, agent }) => ({ type: 'compensationLate', step, agent, ...(asks && { asks: true }) }));
}
