/** Changes of a task's state when an event of a compensation occurs. */
import { callersOf } from '../../delegation/call-tree';
import {
  type Compensation,
  type StackEntry,
  findCompensation,
  sameEntry,
  withCompensation,
} from '../../saga/compensation-stack';
import { restsOnUndoneWork } from '../../task/replacement';
import { omitUndefined } from '../../values/omit-undefined';
import type { TaskEvent } from '../event';
import { type TaskState, undoStep } from '../state';
import { type Changes, type Put, withPhaseOfQuestions, resolvedOnceMore } from './changes';

export const COMPENSATION_CHANGES: Changes<
  'compensationScheduled' | 'compensationLate' | 'compensated' | 'compensationFailed' | 'compensationResolved'
> = {
  compensationScheduled: scheduled,
  compensationLate: (state, { step, agent }) => ({
    ...state,
    lateUndos: [...(state.lateUndos ?? []), { step, agent }],
  }),
  compensated: (state, event) => settled(state, { ...compensationOf(state, event), kind: 'undone' }),
  compensationFailed: (state, event) =>
    withPhaseOfQuestions(
      undoing(state, { ...compensationOf(state, event), kind: 'failed', failure: event.failure }),
    ),
  compensationResolved: resolved,
};

function scheduled(state: TaskState, event: TaskEvent & { type: 'compensationScheduled' }): TaskState {
  const { step, outcome, early } = event;
  const next = undoing(state, {
    ...compensationOf(state, event),
    outcome,
    ...omitUndefined({ early }),
    kind: 'running',
  });
  return early ? withoutReuse(next, step) : withPhaseOfQuestions(next);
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
 */
function resolved(
  state: TaskState,
  event: TaskEvent & { type: 'compensationResolved' },
  put: Put,
): TaskState {
  const { step, how, note } = event;
  const failed = state.compensations?.find((one) => one.step === step && one.kind === 'failed');
  if (failed?.kind !== 'failed') return state;
  if (how !== 'retry') return withPhaseOfQuestions(settled(state, { ...failed, kind: 'skipped', note }));
  const counted = resolvedOnceMore(state, undoStep(step), put, event.inBulk);
  return withPhaseOfQuestions(undoing(counted, { ...compensationOf(state, failed), kind: 'retry' }));
}
