/** Changes of a task's state when an event of a compensation occurs. */
import { callersOf } from '../../delegation/call-tree';
import type { FailureInfo, FailureType } from '../../errors/failures';
import {
  type Compensation,
  type StackEntry,
  findCompensation,
  sameEntry,
  withCompensation,
} from '../../saga/compensation-stack';
import { findAskingUndo } from '../../saga/late-undos';
import { restsOnUndoneWork } from '../../task/replacement';
import { omitUndefined } from '../../values/omit-undefined';
import type { TaskEvent } from '../event';
import { type TaskState, undoStep } from '../state';
import { type Changes, type Put, withPhaseOfQuestions, resolvedOnceMore } from './changes';

export const COMPENSATION_CHANGES: Changes<
  'compensationScheduled' | 'compensationLate' | 'compensated' | 'compensationFailed' | 'compensationResolved'
> = {
  compensationScheduled: scheduled,
  compensationLate: (state, { step, agent, asks }) =>
    withPhaseOfLateUndo(state, {
      ...state,
      lateUndos: [...(state.lateUndos ?? []), { step, agent, ...omitUndefined({ asks }) }],
    }),
  compensated,
  compensationFailed: failed,
  compensationResolved: resolved,
};

/** Updates the phase if the question about a late undo has changed since `before`. */
function withPhaseOfLateUndo(before: TaskState, state: TaskState): TaskState {
  return findAskingUndo(before) === findAskingUndo(state) ? state : withPhaseOfQuestions(state);
}

function compensated(state: TaskState, entry: StackEntry): TaskState {
  const next = settled(state, { ...compensationOf(state, entry), kind: 'undone' });
  const hasWaited = findCompensation(state, entry)?.kind === 'failed';
  return hasWaited ? withPhaseOfQuestions(next) : withPhaseOfLateUndo(state, next);
}

function failed(state: TaskState, event: TaskEvent & { type: 'compensationFailed' }): TaskState {
  const { failure, timed } = event;
  const before = findCompensation(state, event);
  // The decision of a person during a timed try stands.
  if (timed && before?.kind === 'retry') return state;
  if (timed && before?.kind === 'skipped') return undoing(state, { ...before, failure });
  return withPhaseOfQuestions(undoing(state, { ...compensationOf(state, event), kind: 'failed', failure }));
}

function scheduled(state: TaskState, event: TaskEvent & { type: 'compensationScheduled' }): TaskState {
  const { step, outcome, early } = event;
  // The compensation still waits for a person during a try on a timer.
  if (findCompensation(state, event)?.kind === 'failed') return state;
  const next = undoing(state, {
    ...compensationOf(state, event),
    outcome,
    ...omitUndefined({ early }),
    kind: 'running',
  });
  return early ? withPhaseOfLateUndo(state, withoutReuse(next, step)) : withPhaseOfQuestions(next);
}

/** Keeps a replacement from reusing a call whose output rests on the undone `step`. No call has an empty key. */
function withoutReuse(state: TaskState, step: string): TaskState {
  const lost = callersOf(state, step).filter((one) => one.call?.spare && restsOnUndoneWork(state, one));
  if (state.plan === undefined || lost.length === 0) return state;
  const steps = state.plan.steps.map((one) =>
    one.call && lost.includes(one) ? { ...one, call: { ...one.call, key: '' } } : one,
  );
  return { ...state, plan: { ...state.plan, steps } };
}

function undoing(state: TaskState, change: Compensation): TaskState {
  return { ...state, compensations: withCompensation(state.compensations ?? [], change) };
}

function settled(state: TaskState, change: Compensation): TaskState {
  const { lateUndos: before = [], ...rest } = undoing(state, change);
  const lateUndos = before.filter((one) => !sameEntry(one, change));
  return lateUndos.length === 0 ? rest : { ...rest, lateUndos };
}

/** Returns the fields that a compensation keeps in all its states. */
function compensationOf(state: TaskState, entry: StackEntry): Omit<Compensation, 'kind'> {
  const { step, agent } = entry;
  const { outcome = 'unknown', early } = findCompensation(state, entry) ?? {};
  return { step, agent, outcome, ...omitUndefined({ early }) };
}

/**
 * Applies a person's decision. `retry`: the compensation runs again. `skip`: the saga continues without it.
 * `release`: writes no longer wait for the undos that are late now.
 */
function resolved(
  state: TaskState,
  event: TaskEvent & { type: 'compensationResolved' },
  put: Put,
): TaskState {
  const { step, how, note } = event;
  if (how === 'release') return released(state);
  const undo = state.compensations?.find((one) => one.step === step && one.kind === 'failed');
  if (undo?.kind !== 'failed') return state;
  if (how !== 'retry') return withPhaseOfQuestions(settled(state, { ...undo, kind: 'skipped', note }));
  const counted = resolvedOnceMore(withNewKeyAllowed(state, undo.failure), undoStep(step), put, event.inBulk);
  return withPhaseOfQuestions(undoing(counted, { ...compensationOf(state, undo), kind: 'retry' }));
}

/** Lets a repeated undo use its new key, if a person's `retry` answers that question and not another failure. */
function withNewKeyAllowed(state: TaskState, { type }: FailureInfo): TaskState {
  const hasAsked = state.repeatsUndoOf !== undefined && type === ('OutcomeUnknown' satisfies FailureType);
  return hasAsked ? { ...state, allowsNewKey: true } : state;
}

function released(state: TaskState): TaskState {
  const lateUndos = state.lateUndos?.map((one) => ({ ...one, released: true as const }));
  return withPhaseOfLateUndo(state, { ...state, ...omitUndefined({ lateUndos }) });
}
