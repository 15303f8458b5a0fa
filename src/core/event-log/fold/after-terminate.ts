import { type Compensation } from '../../saga/compensation-stack';
import { type StepState, type TaskState, mustComplete, isUnsettled } from '../state';
import type { FailureInfo } from '../../errors/failures';
import { omitUndefined } from '../../values/omit-undefined';
import { withPhaseOfQuestions } from './changes';
import { isClosed } from '../../delegation/call-tree';

/**
 * Returns the state from which a terminated execution is resumed. Steps that were in flight may have had
 * their effect: they are undone with the outcome `unknown`, or run again if the pivot is done. If the pivot
 * itself was in flight, a person has to decide. Unfinished compensations run again.
 */
export function afterTerminate(state: TaskState): TaskState {
  const forward = mustComplete(state);
  const cut = state.plan?.steps.find(({ id, kind }) => kind === 'pivot' && isUnsettled(state, id));
  const steps = Object.entries(state.steps).map(([id, step]): [string, StepState] => {
    if (id !== cut?.id) return [id, resumeStep(step, isClosed(state, id), forward)];
    // The outcome of the pivot is unknown, so it waits for a person.
    if (step.kind === 'parked') return [id, step];
    return [id, { kind: 'parked', failure: CUT_OFF }];
  });
  const compensations = state.compensations?.map((one): Compensation => {
    const { step, agent, outcome, early } = one;
    const isUnfinished = one.kind === 'running' || one.kind === 'failed';
    return isUnfinished ? { step, agent, outcome, ...omitUndefined({ early }), kind: 'retry' } : one;
  });
  const { deadline: _over, approvals: _given, parkedSave: _asked, ...kept } = state;
  const next: TaskState = {
    ...kept,
    phase: { kind: forward ? 'running' : 'compensating' },
    steps: Object.fromEntries(steps),
    ...omitUndefined({ compensations }),
    ...(cut === undefined ? {} : { attempted: { ...kept.attempted, [cut.id]: true } }),
  };
  return forward ? withPhaseOfQuestions(next) : next;
}

/** Returns the state in which a step resumes. `forward`: the task must complete. */
function resumeStep(step: StepState, isClosedCall: boolean, forward: boolean): StepState {
  // No caller waits for the call, so it never starts again.
  if (isClosedCall) return step.kind === 'scheduled' ? { kind: 'cancelled' } : step;
  if (!IN_FLIGHT.includes(step.kind)) return step;
  const isHeld = HELD.includes(step.kind);
  // The step runs again. Keep the state that the last attempt left for the next one.
  if (forward) return isHeld ? step : { kind: 'waiting' };
  const awaitsNextAttempt = step.kind === 'awaitingApproval' || isHeld;
  return awaitsNextAttempt ? { kind: 'waiting' } : { kind: 'cancelled' };
}

const IN_FLIGHT: readonly StepState['kind'][] = [
  'scheduled',
  'voting',
  'arbitrating',
  'awaitingApproval',
  'asking',
  'refused',
  'parked',
];
/** States of a step whose last attempt ended and left state for the next one. */
const HELD: readonly StepState['kind'][] = ['asking', 'refused'];
const CUT_OFF: FailureInfo = { type: 'Terminated', message: 'It was running when the task was terminated' };
