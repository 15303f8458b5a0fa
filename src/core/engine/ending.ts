/** Reads from a task's state whether it must stop, and how it ends. */
import { wallTimeReached } from '../budget/budget';
import type { Stored } from '../values/stored';
import { failureInfo } from '../errors/failure-info';
import { CadreError, type FailureInfo, type FailureType } from '../errors/failures';
import type { Step } from '../task/plan';
import {
  type StepState,
  type TaskState,
  actorOf,
  assignmentOf,
  mustComplete,
  resultOf,
  stepState,
} from '../event-log/state';
import { CANCELLED, finalFailure } from './step-failure';
import { callStep, callersOf, isClosed, subtreeOf } from '../delegation/call-tree';
import { uncaughtCall } from '../delegation/call-errors';
import { findStopFailure } from '../delegation/stopped-calls';
import type { StackEntry } from '../saga/compensation-stack';

/** A step whose failure fails its task. */
export interface FailedStep {
  readonly kind: 'failed';
  readonly step: Step;
  readonly failure: FailureInfo;
}

/** The reason why a task stops before its result. */
export type Stop = FailedStep | { readonly kind: 'cancelled' };

export type Ending = Stop | { readonly kind: 'completed' };

/** The facts about a driver that a decision needs. */
export interface Driver {
  /** Steps that the driver works on. They get no action, and their dependants wait. */
  readonly running: ReadonlySet<string>;
  /** True if a failed step can be assigned to another agent. */
  readonly reassigns: boolean;
  /** Present if the driver runs only this step of workflow code and its calls. */
  readonly within?: Step | undefined;
  /** False for histories of 0.1.0+3, in which a pivot that waits for approval stops its caller. Default: true. */
  readonly pivotYields?: boolean;
  /** Returns false for histories in which calls of tasks with `queue` ran in parallel. Default: they are ordered. */
  readonly ordersQueuedCalls?: () => boolean;
}

/** Returns the steps that `driver` is responsible for. */
export function stepsOf(state: TaskState, { within }: Driver): readonly Step[] {
  return within === undefined ? (state.plan?.steps ?? []) : [within, ...subtreeOf(state, within.id)];
}

/** Returns why the task must stop, or undefined if it continues. A failure outranks a cancellation. */
export function stopOf(state: TaskState, driver: Driver): Stop | undefined {
  const { running, reassigns, within } = driver;
  const failed: FailedStep[] = [];
  for (const step of stepsOf(state, driver)) {
    const failure = finalFailure(state, step, reassigns);
    if (failure === undefined || running.has(step.id)) continue;
    // Workflow code and callers decide themselves whether a failed step fails the task.
    const stops = step.call ? failure.short !== undefined && !isClosed(state, step.id) : !state.own;
    if (stops) failed.push({ kind: 'failed', step, failure });
  }
  const position = ({ step }: FailedStep): number =>
    state.failures?.findIndex((one) => one.step === step.id) ?? 0;
  const [first] = failed.sort((a, b) => position(a) - position(b));
  if (first !== undefined) return rootCause(state, first);
  if (within !== undefined) return undefined;
  return state.cancellation !== undefined && !mustComplete(state) ? { kind: 'cancelled' } : undefined;
}

/** Follows a failure that callers did not catch down to the step at which it began. */
export function rootCause(state: TaskState, failed: FailedStep): FailedStep {
  const step = uncaughtCall(state, failed.step, failed.failure);
  const failure = step && finalFailure(state, step, false);
  return step && failure ? rootCause(state, { kind: 'failed', step, failure }) : failed;
}

/** Returns the ending of a task that has nothing left to run. A step without an output fails it. */
export function endingOf(state: TaskState): Ending {
  const steps = state.own ? [] : (state.plan?.steps ?? []);
  const unfinished = steps.filter(({ id, call }) => !call && stepState(state, id).kind !== 'completed');
  const step = unfinished.find(({ id }) => stepState(state, id).kind !== 'waiting') ?? unfinished[0];
  return step === undefined ? { kind: 'completed' } : { kind: 'failed', step, failure: CANCELLED };
}

/** Returns the error of a task whose step has failed: BudgetReached if a budget was the reason, or StepFailed. */
export function stepFailure(state: TaskState, { step, failure }: FailedStep): CadreError {
  const steps = state.plan?.steps ?? [];
  const ids = (kind: StepState['kind']): string[] =>
    steps.filter(({ id }) => stepState(state, id).kind === kind).map(({ id }) => id);
  const actor = step.vote === undefined ? actorOf(state, step) : 'vote';
  const type = failure.short === undefined ? 'StepFailed' : 'BudgetReached';
  return new CadreError(type, `Step "${step.id}" (${actor}) failed: ${failure.message}`, {
    details: {
      ...failure.short,
      failed: { step: step.id, agent: actor, failure },
      finished: ids('completed'),
      cancelled: ids('cancelled'),
      notStarted: ids('waiting'),
    },
  });
}

/**
 * Returns the error of a task that ran out of time: BudgetReached if the budget set the limit, otherwise
 * TimeLimitReached.
 */
export function timeLimitReached({ root, deadline, budget }: TaskState): CadreError {
  if (budget?.until !== undefined && budget.until === deadline) return wallTimeReached(root, budget);
  return new CadreError('TimeLimitReached', 'The time limit was reached; completed steps have been undone');
}

/** Returns the reason that the compensations of a stopped task get. */
export function undoReason(state: TaskState, stop: Stop): FailureInfo {
  if (stop.kind === 'failed') return failureInfo(stepFailure(state, stop));
  return state.cancellation === 'timeLimit' ? failureInfo(timeLimitReached(state)) : CANCELLED;
}

/** Returns the reason for the compensation of a step that a completing task has discarded. */
export function discardReason(state: TaskState, entry: StackEntry): FailureInfo {
  const ids = [entry.step, ...callersOf(state, entry.step).map((caller) => caller.id)];
  for (const id of ids) {
    const now = stepState(state, id);
    const failure = now.kind === 'failed' ? now.failure : findStopFailure(state, id);
    if (failure !== undefined) return failure;
  }
  const { agent: current = entry.agent } = assignmentOf(state, entry.step) ?? {};
  const takenOver =
    current !== entry.agent ? entry.step : ids.map((id) => findReplacedCaller(state, id)).find(Boolean);
  if (takenOver === undefined) return CANCELLED;
  const message = `Agent "${assignmentOf(state, takenOver)?.agent}" has taken over the step "${takenOver}"`;
  return { type: 'StepFailed' satisfies FailureType, message };
}

/** Returns the id of the step whose replaced agent has made the call `id`. */
function findReplacedCaller(state: TaskState, id: string): string | undefined {
  const call = callStep(state, id)?.call;
  return call?.spare && assignmentOf(state, call.by)?.stayingCalls ? call.by : undefined;
}

/** Returns the output of the step that is the result of a completed task from `defineTask`. */
export function resultOutput(state: TaskState): Stored {
  const { outputs, result = '' } = resultOf(state);
  const output = outputs[result];
  if (output === undefined) throw new CadreError('PlanInvalid', `The task ${state.root} has no result`);
  return output;
}
