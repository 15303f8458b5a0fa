/** Changes of a task's state when an event of a compensation occurs. */
import {
  type Compensation,
  type StackEntry,
  type StepOutcome,
  sameEntry,
  withCompensation,
} from '../../saga/compensation-stack';
import type { TaskEvent } from '../event';
import { type TaskState, undoStep } from '../state';
import { type Changes, type Put, withPhaseOfQuestions, resolvedOnceMore } from './changes';

export const COMPENSATION_CHANGES: Changes<
  'compensationScheduled' | 'compensated' | 'compensationFailed' | 'compensationResolved'
> = {
  compensationScheduled: (state, { step, agent, outcome }) =>
    withPhaseOfQuestions(undoing(state, { step, agent, outcome, kind: 'running' })),
  compensated: (state, event) => undoing(state, { ...compensationOf(state, event), kind: 'undone' }),
  compensationFailed: (state, event) =>
    withPhaseOfQuestions(
      undoing(state, { ...compensationOf(state, event), kind: 'failed', failure: event.failure }),
    ),
  compensationResolved: resolved,
};

function undoing(state: TaskState, change: Compensation): TaskState {
  return { ...state, compensations: withCompensation(state.compensations ?? [], change) };
}

function compensationOf(state: TaskState, entry: StackEntry): StackEntry & { outcome: StepOutcome } {
  const { step, agent } = entry;
  const known = state.compensations?.findLast((one) => sameEntry(one, entry));
  return { step, agent, outcome: known?.outcome ?? 'unknown' };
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
  const { agent, outcome, failure } = failed;
  if (how !== 'retry') {
    return withPhaseOfQuestions(undoing(state, { step, agent, outcome, kind: 'skipped', failure, note }));
  }
  return withPhaseOfQuestions(
    undoing(resolvedOnceMore(state, undoStep(step), put, event.inBulk), {
      step,
      agent,
      outcome,
      kind: 'retry',
    }),
  );
}
