/** Changes of a task's state when a call is stopped. See `delegation/stopped-calls.ts`. */
import { findStopFailure } from '../../delegation/stopped-calls';
import { type StepState, type TaskState, planStep, policyOf, stepState } from '../state';
import { type Changes, type Put, withAttempt, withStep, withoutAnswers } from './changes';
import { withoutFailure } from './failures';

export const STOP_CHANGES: Changes<'stepStopped'> = {
  stepStopped: (state, { step, by }) => {
    const steps = (state.plan?.steps ?? []).map((one) =>
      one.id === step && one.call ? { ...one, call: { ...one.call, stoppedBy: by } } : one,
    );
    return { ...state, plan: { ...state.plan, steps } };
  },
};

const BEGUN: readonly StepState['kind'][] = ['cancelled', 'voting', 'arbitrating'];

/** Fails a stopped step of which no attempt runs, however its last attempt has ended. */
export function failIfStopped(state: TaskState, step: string, put: Put): TaskState {
  const failure = findStopFailure(state, step);
  const { kind } = stepState(state, step);
  if (failure === undefined || kind === 'scheduled' || kind === 'completed') return state;
  // History shows a local agent only after its end.
  const mayHaveBegun = BEGUN.includes(kind) || policyOf(state, planStep(state, step)?.agent ?? '')?.local;
  const next = withoutAnswers(
    withoutFailure(mayHaveBegun ? withAttempt(state, step, put) : state, step),
    step,
  );
  return withStep(next, step, { kind: 'failed', failure }, put);
}
