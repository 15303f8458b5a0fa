/**
 * The second undo of a step whose attempt has returned after the first one. The task may have ended by then, so the
 * undo is a separate task, `ID.undo-again-N`. It runs like the undo of a completed task, with one entry on its stack.
 * It has a new idempotency key, which it may use only after a person's `retry`. See `activities/saga/guard-repeated-undo.ts`.
 */
import { type StepState, type TaskState, assignmentOf } from '../event-log/state';
import type { Stored } from '../values/stored';
import { type StackEntry, findCompensation } from './compensation-stack';
import { takenBackState } from './take-back';

/** An attempt that has returned after its undo had begun. */
export interface LateAttempt extends StackEntry {
  /** The idempotency key of the attempt. */
  readonly action: string;
  /** Absent if `once` has finished an effect, and has ended the attempt. */
  readonly output: Stored | undefined;
}

/** Returns false if the task has not undone the work, or if a person has skipped that undo. */
export function mayRepeatUndo(state: TaskState, entry: StackEntry): boolean {
  const kind = findCompensation(state, entry)?.kind;
  return kind !== undefined && kind !== 'skipped';
}

/** Returns the state with which the repeated undo `number` of a task starts. Numbers start at 1. */
export function makeRepeatedUndoState(before: TaskState, late: LateAttempt, number: number): TaskState {
  const { step, agent, action, output } = late;
  // The lock, the queue's key, the saved knowledge and the cost stay with the task, which may still run.
  const {
    options: _options,
    queue: _queue,
    saves: _saves,
    rowSaves: _rowSaves,
    saving: _saving,
    lateUndos: _lateUndos,
    cancellation: _cancellation,
    recorded: _recorded,
    resolutions: _resolutions,
    usage: _usage,
    attempted: _attempted,
    ...state
  } = takenBackState(before);
  const ended = Object.entries(state.steps).map(([id, now]): [string, StepState] => [
    id,
    now.kind === 'completed' ? now : { kind: 'cancelled' },
  ]);
  const assignment = assignmentOf(state, step);
  // An open pivot would wait for a person.
  const steps = (state.plan?.steps ?? []).map(({ kind: _kind, ...planned }) => planned);
  return {
    ...state,
    repeatsUndoOf: action,
    plannedBy: 'caller',
    plan: { ...state.plan, steps },
    steps: {
      ...Object.fromEntries(ended),
      [step]: output === undefined ? { kind: 'cancelled' } : { kind: 'completed', output },
    },
    ...(assignment && { assignments: { ...state.assignments, [step]: { ...assignment, agent } } }),
    // With the key of the first undo, `once` and services would skip this one. The reruns of a task count upwards.
    reruns: { ...state.reruns, [step]: -number },
    stack: [{ step, agent, group: 1 }],
    compensations: [],
  };
}
