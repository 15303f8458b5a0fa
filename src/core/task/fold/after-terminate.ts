import { type Compensation } from '../compensation-stack';
import { type StepState, type TaskState, mustComplete, isUnsettled } from '../state';
import type { FailureInfo } from '../../failures';
import { omitUndefined } from '../../omit-undefined';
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
    if (id === cut?.id) {
      return [id, step.kind === 'parked' ? step : { kind: 'parked', failure: CUT_OFF }];
    }
    if (isClosed(state, id)) return [id, step.kind === 'scheduled' ? { kind: 'cancelled' } : step];
    // Keep the state that the last attempt left for the next one.
    if (!IN_FLIGHT.includes(step.kind) || (forward && HELD.includes(step.kind))) return [id, step];
    const again = forward || step.kind === 'awaitingApproval' || HELD.includes(step.kind);
    return [id, again ? { kind: 'waiting' } : { kind: 'cancelled' }];
  });
  const compensations = state.compensations?.map((one): Compensation => {
    const { step, agent, outcome } = one;
    return one.kind === 'running' || one.kind === 'failed' ? { step, agent, outcome, kind: 'retry' } : one;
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
