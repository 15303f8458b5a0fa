/** State changes that several kinds of events share. */
import { isApprovalFailure } from '../../task/approval';
import { type StackedEntry, dropEntry, neverBegan } from '../../saga/compensation-stack';
import type { TaskEvent, TaskEventType } from '../event';
import type { GivenAnswer } from '../../task/questions';
import {
  type StepState,
  type TaskState,
  agentOf,
  answersTo,
  storedAnswersTo,
  isUnfinished,
  isUnwinding,
  keepsTime,
  planStep,
  lastSingleRetry,
  resolutionsOf,
  singleRetryKey,
} from '../state';
import { UNDO_IS_LATE, findAskingUndo } from '../../saga/late-undos';
import { SAVE_STEP } from '../../crdt/saving/saves';
import type { FailureInfo } from '../../errors/failures';

/**
 * Returns `record` with one field set. The result is a copy, or `record` itself if the fold may change it in
 * place.
 */
export type Put = <Value>(
  record: Readonly<Record<string, Value>> | undefined,
  key: string,
  value: Value,
) => Readonly<Record<string, Value>>;

/** Functions that return the state after an event, by event type. */
export type Changes<Type extends TaskEventType> = {
  readonly [One in Type]: (state: TaskState, event: Extract<TaskEvent, { type: One }>, put: Put) => TaskState;
};

export function withTerm(state: TaskState, term: number): TaskState {
  return term > state.term ? { ...state, term } : state;
}

export function withStep(state: TaskState, step: string, next: StepState, put: Put): TaskState {
  return { ...state, steps: put(state.steps, step, next) };
}

/** Records that an attempt of `step` started, unless `failure` shows that it never did. */
export function withAttempt(state: TaskState, step: string, put: Put, failure?: FailureInfo): TaskState {
  if (failure !== undefined && (isApprovalFailure(failure) || neverBegan(failure))) return state;
  return { ...state, attempted: put(state.attempted, step, true) };
}

export function resolvedOnceMore(state: TaskState, step: string, put: Put, inBulk = false): TaskState {
  const count = resolutionsOf(state, step) + 1;
  const single = inBulk ? lastSingleRetry(state, step) : count;
  const key = singleRetryKey(step);
  const resolutions = put(state.resolutions, step, count);
  return {
    ...state,
    resolutions: inBulk || key in resolutions ? put(resolutions, key, single) : resolutions,
  };
}

export function withStack(state: TaskState, stack: readonly StackedEntry[]): TaskState {
  const { stack: _before, ...rest } = state;
  return stack.length === 0 ? rest : { ...rest, stack };
}

/** Removes the entry of the step's current agent from the stack. */
export function offStack(state: TaskState, step: string): TaskState {
  const planned = planStep(state, step);
  const agent = planned === undefined ? undefined : agentOf(state, planned);
  return agent === undefined ? state : withStack(state, dropEntry(state.stack ?? [], { step, agent }));
}

/** Sets the phase according to what waits for a person. */
export function withPhaseOfQuestions(state: TaskState): TaskState {
  if (state.parkedSave !== undefined)
    return {
      ...state,
      phase: { kind: 'needsAttention', step: SAVE_STEP, failure: state.parkedSave.failure },
    };
  const failed = state.compensations?.find(({ kind }) => kind === 'failed');
  if (failed?.kind === 'failed') {
    const { step, failure } = failed;
    return { ...state, phase: { kind: 'needsAttention', step, failure } };
  }
  if (isUnwinding(state)) return { ...state, phase: { kind: 'compensating' } };
  const steps = Object.entries(state.steps);
  for (const [step, now] of steps) {
    if (now.kind === 'parked') {
      return { ...state, phase: { kind: 'needsAttention', step, failure: now.failure } };
    }
  }
  const late = findAskingUndo(state);
  if (late !== undefined)
    return { ...state, phase: { kind: 'needsAttention', step: late.step, failure: UNDO_IS_LATE } };
  if (state.phase.kind === 'cancelling') return state;
  // A failed early undo has hidden the cancellation.
  if (state.cancellation !== undefined && state.compensations !== undefined)
    return { ...state, phase: { kind: 'cancelling' } };
  const [step, asks] = steps.find(([, { kind }]) => kind === 'awaitingApproval' || kind === 'asking') ?? [];
  if (step === undefined || asks === undefined) return { ...state, phase: { kind: 'running' } };
  return { ...state, phase: { kind: asks.kind === 'asking' ? 'awaitingAnswer' : 'awaitingApproval', step } };
}

/** Removes the approvals and the used time of steps that have ended. */
export function withoutEnded(state: TaskState): TaskState {
  if (state.approvals === undefined && state.timeUsed === undefined) return state;
  const { approvals = {}, timeUsed = {}, ...rest } = state;
  const approved = Object.entries(approvals).filter(([id]) => isUnfinished(state, id));
  const timed = Object.entries(timeUsed).filter(([id]) => keepsTime(state, id));
  return {
    ...rest,
    ...(approved.length === 0 ? {} : { approvals: Object.fromEntries(approved) }),
    ...(timed.length === 0 ? {} : { timeUsed: Object.fromEntries(timed) }),
  };
}

/** Returns the state without any answers to `step`, including stored ones. */
export function withoutAnswers(state: TaskState, step: string): TaskState {
  const next = withAnswers(state, step, () => false);
  if (storedAnswersTo(next, step) === undefined) return next;
  const { storedAnswers: { [step]: _id, ...others } = {}, ...rest } = next;
  return Object.keys(others).length === 0 ? rest : { ...rest, storedAnswers: others };
}

/** Returns the state with only those answers to `step` that `isLeft` accepts. */
export function withAnswers(
  state: TaskState,
  step: string,
  isLeft: (given: GivenAnswer) => boolean,
): TaskState {
  if (answersTo(state, step).length === 0) return state;
  const { [step]: given = [], ...others } = state.answers ?? {};
  const left = given.filter(isLeft);
  const answers = left.length === 0 ? others : { ...others, [step]: left };
  const { answers: _before, ...rest } = state;
  return Object.keys(answers).length === 0 ? rest : { ...rest, answers };
}
