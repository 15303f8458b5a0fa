import { isRecord } from '../values/json';
import { addedStepProblem, planProblems, type Plan, declaredPlan } from './plan';
import type { Resume } from './resume-input';
import type { StepState, TaskPhase, TaskState } from '../event-log/state';

const PHASES: readonly TaskPhase['kind'][] = [
  'planning',
  'running',
  'aggregating',
  'awaitingApproval',
  'awaitingAnswer',
  'cancelling',
  'compensating',
  'needsAttention',
  'compensated',
  'completed',
  'failed',
  'cancelled',
  'terminated',
];
const STEP_KINDS: readonly StepState['kind'][] = [
  'waiting',
  'awaitingApproval',
  'asking',
  'refused',
  'scheduled',
  'suspended',
  'voting',
  'arbitrating',
  'completed',
  'failed',
  'parked',
  'cancelled',
];

/** Returns `value` as a task's resume, or undefined if it is not one or its snapshot is invalid. */
export function readResume(value: unknown): Resume<TaskState> | undefined {
  if (!isRecord(value) || !isRecord(value['origin']) || !isRecord(value['overrides'])) return undefined;
  return isTaskState(value['snapshot']) ? (value as unknown as Resume<TaskState>) : undefined;
}

/** Returns the task's resume in `value` or in one of its fields, or undefined if there is none. */
export function findResume(value: unknown): Resume<TaskState> | undefined {
  const whole = readResume(value);
  if (whole !== undefined || !isRecord(value)) return whole;
  for (const field of Object.values(value)) {
    const resume = readResume(field);
    if (resume !== undefined) return resume;
  }
  return undefined;
}

function isTaskState(value: unknown): value is TaskState {
  if (!isRecord(value) || value['version'] !== 1) return false;
  const { root, goal, phase, term, plan, policies, steps } = value;
  return (
    typeof root === 'string' &&
    typeof goal === 'string' &&
    isRecord(phase) &&
    PHASES.some((kind) => kind === phase['kind']) &&
    typeof term === 'number' &&
    isRecord(policies) &&
    isRecord(steps) &&
    Object.values(steps).every(
      (step) => isRecord(step) && STEP_KINDS.some((kind) => kind === step['kind']),
    ) &&
    (plan === undefined || isPlan(plan, value['own'] === true))
  );
}

/** Steps that workflow code added (`own`) have no complete plan to validate, so each is checked alone. */
function isPlan(plan: unknown, own: boolean): boolean {
  if (!isRecord(plan) || !Array.isArray(plan['steps']) || !plan['steps'].every(isRecord)) return false;
  const declared = declaredPlan(plan as unknown as Plan);
  if (own) return declared.steps.every((step) => addedStepProblem(step) === undefined);
  return planProblems(declared, undefined).length === 0;
}
