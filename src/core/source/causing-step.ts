import { rootCause } from '../engine/ending';
import { type TaskState, planStep, stepState } from '../event-log/state';

/** Returns the step whose error has failed the task. Undefined if the task has not failed, or for another reason. */
export function causingStep(state: TaskState): string | undefined {
  const { phase } = state;
  if (phase.kind !== 'failed' && phase.kind !== 'compensated') return undefined;
  const step = planStep(state, /^Step "([^"]+)" \(/.exec(phase.failure.message)?.[1] ?? '');
  const now = step && stepState(state, step.id);
  if (step === undefined || now?.kind !== 'failed') return undefined;
  return rootCause(state, { kind: 'failed', step, failure: now.failure }).step.id;
}
