/**
 * Decides what a task does next. Drivers (the workflow, and the local run of batch rows and `callTask`) only
 * carry out the actions and record the events.
 *
 * 1. The decision is a pure function of the recorded state, so a restarted driver decides the same.
 * 2. Each decision reads the whole plan, so a plan may grow while it runs.
 * 3. No step starts after a failure or a cancellation. Running steps end before anything is undone.
 * 4. A task completes only if each of its steps has completed, or if its own code or a caller gave up the step.
 *    Such steps and their calls are undone first, and so is the work of replaced agents. Failed work is undone as
 *    soon as the task continues past it (`saga/early-undo.ts`).
 */
import { type StackEntry, UndoOrder, entryKey } from '../saga/compensation-stack';
import { type Step, stepNeeds } from '../task/plan';
import { type TaskState, stepState } from '../event-log/state';
import { type Ending, type Stop, endingOf, stopOf, type Driver, stepsOf } from './ending';
import { findBlockedCalls } from './queued-calls';
import { type StepAction, stepAction } from './step-action';
import { isClosed, isDiscarded, isStopped } from '../delegation/call-tree';
import { isReplaced } from '../task/replacement';
import { waitsForEarlierCall } from '../delegation/remembered-calls';
import { type EarlyUndo, waitsForUndo } from '../saga/early-undo';

export type Action =
  | StepAction
  /** Cancel the running steps. */
  | { readonly kind: 'cancel'; readonly stop: Stop }
  /** Cancel these running calls, because they were stopped or no caller waits for them. */
  | { readonly kind: 'abandon'; readonly steps: readonly string[] }
  /** Undo failed work, after which the task continues. */
  | { readonly kind: 'undoEarly'; readonly work: EarlyUndo; readonly entries: readonly StackEntry[] }
  | (UndoAction & { readonly kind: 'waitForUndo' })
  | (UndoAction & { readonly stop: Ending })
  | { readonly kind: 'end'; readonly ending: Ending };

export type UndoAction =
  /** Run these compensations together. */
  | { readonly kind: 'undo'; readonly entries: readonly StackEntry[] }
  /** Wait until a person resolves the failed compensation of one of these steps. */
  | { readonly kind: 'waitForUndo'; readonly steps: readonly string[] };

/**
 * Returns the next actions, in plan order. The list is empty if the driver must wait for its running steps.
 * The workflow passes no `undos`, because its steps wait for them in `workflows/saga/early-undos.ts`.
 */
export function nextActions(
  state: TaskState,
  driver: Driver,
  undos: readonly EarlyUndo[] = [],
): readonly Action[] {
  const stop = stopOf(state, driver);
  const isBusy = driver.running.size > 0;
  if (stop !== undefined && isBusy) return [{ kind: 'cancel', stop }];
  const actions = stop === undefined ? forwardActions(state, driver, undos) : [];
  if (actions.length > 0 || isBusy) return actions;
  if (stop === undefined && undos.length > 0) return [{ kind: 'waitForUndo', steps: listFailedUndos(state) }];
  const ending = stop ?? endingOf(state);
  const { stack = [] } = state;
  const isGivenUp = (entry: StackEntry): boolean =>
    isReplaced(state, entry) || (state.calls !== undefined && isDiscarded(state, entry.step));
  const entries = ending.kind === 'completed' ? stack.filter(isGivenUp) : stack;
  const undo = undoAction(state, new UndoOrder(entries));
  return [undo === undefined ? { kind: 'end', ending } : { ...undo, stop: ending }];
}

/** Returns the next action that undoes the entries of `order`, or undefined if all are settled. */
export function undoAction(state: TaskState, order: UndoOrder): UndoAction | undefined {
  const entries = order.next(state.compensations ?? [], state.options?.unwinding);
  if (entries.length > 0) return { kind: 'undo', entries };
  const steps = listFailedUndos(state);
  return steps.length === 0 ? undefined : { kind: 'waitForUndo', steps };
}

/** Returns the steps whose compensations wait for a person. */
function listFailedUndos({ compensations = [] }: TaskState): string[] {
  return compensations.filter(({ kind }) => kind === 'failed').map(({ step }) => step);
}

/** Returns true for an action on a single step. */
export function isStepAction(action: Action): action is StepAction {
  return 'step' in action;
}

/** Returns why the task stops or ends, or undefined if `action` continues it. */
export function findEnding(action: Action | undefined): Ending | undefined {
  if (action?.kind === 'end') return action.ending;
  return action !== undefined && 'stop' in action ? action.stop : undefined;
}

/** The driver lists a running early undo under its {@link entryKey}. */
function forwardActions(state: TaskState, driver: Driver, undos: readonly EarlyUndo[]): Action[] {
  const undoing = undos.flatMap((work): Action[] => {
    const entries = work.next.filter((entry) => !driver.running.has(entryKey(entry)));
    return entries.length === 0 ? [] : [{ kind: 'undoEarly', work, entries }];
  });
  const isHeld = ({ kind, step }: StepAction): boolean =>
    (kind === 'start' || kind === 'waitForBreaker') && waitsForUndo(state, step, undos);
  const steps = stepActions(state, driver).filter((action) => !isHeld(action));
  return [...undoing, ...steps, ...findAbandonAction(state, driver)];
}

function findAbandonAction(state: TaskState, { running }: Driver): Action[] {
  if (state.calls === undefined) return [];
  const steps = [...running].filter((id) => isClosed(state, id) || isStopped(state, id));
  return steps.length === 0 ? [] : [{ kind: 'abandon', steps }];
}

function stepActions(state: TaskState, driver: Driver): StepAction[] {
  const { running, reassigns, pivotYields } = driver;
  const isDone = (id: string): boolean => stepState(state, id).kind === 'completed' && !running.has(id);
  const actions: StepAction[] = [];
  for (const step of stepsOf(state, driver)) {
    if (running.has(step.id) || waitsForEarlierCall(state, step, driver)) continue;
    const action = stepAction(state, step, reassigns, pivotYields);
    if (action !== undefined && listNeeds(step).every(isDone)) actions.push(action);
  }
  return withoutBlockedCalls(state, driver, actions);
}

function withoutBlockedCalls(state: TaskState, driver: Driver, actions: StepAction[]): StepAction[] {
  if (!actions.some(({ step }) => step.call?.queued)) return actions;
  const blocked = findBlockedCalls(state, driver.running);
  if (blocked.size === 0 || driver.ordersQueuedCalls?.() === false) return actions;
  return actions.filter(({ step }) => !blocked.has(step.id));
}

/** Steps never change, and finding their needs walks their whole input. */
const NEEDS = new WeakMap<Step, readonly string[]>();

function listNeeds(step: Step): readonly string[] {
  let needs = NEEDS.get(step);
  if (needs === undefined) NEEDS.set(step, (needs = stepNeeds(step)));
  return needs;
}
