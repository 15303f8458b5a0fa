/** Decides which calls can be stopped. The workflow, the log, the client and the workbench share this code. */
import { finalFailure } from '../engine/step-failure';
import { CadreError, inputInvalid } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import { type TaskState, isOpen, isUnwinding, mustComplete, planStep, stepState } from '../event-log/state';
import { findStepId } from '../naming/display-names';
import { isRecord } from '../values/json';
import { callStep, callersOf, isClosed, isHandoff, isStopped } from './call-tree';

/** Update with which a person stops one call. */
export const STOP_UPDATE = 'cadreStopCall';

export interface StopRequest {
  readonly step: string;
}

/** Throws InputInvalid. */
export function readStopRequest(candidate: unknown): StopRequest {
  const step = isRecord(candidate) ? candidate['step'] : undefined;
  if (typeof step !== 'string' || step === '') throw inputInvalid('`step`', 'the id of a step', step);
  return { step };
}

/** Throws CancelRefused unless a person can stop the step, or it is stopped already. */
export function checkStoppable(state: TaskState, { step }: StopRequest): void {
  const reason = isStopped(state, step) ? undefined : findStopRefusal(state, step);
  if (reason !== undefined)
    throw new CadreError('CancelRefused', `The step "${step}" cannot be stopped, because ${reason}`);
}

/** Returns the reason why a person cannot stop the step now, or undefined if they can. */
export function findStopRefusal(state: TaskState, id: string): string | undefined {
  const step = planStep(state, id);
  if (state.own) return 'the steps of this task come from workflow code: cancel the whole task instead';
  if (step === undefined) {
    const meant = findStepId(id, state.plan?.steps);
    return meant === id ? 'the task has no such step' : `its id is "${meant}"`;
  }
  if (step.call === undefined) return 'no caller could continue without it: cancel the whole task instead';
  if (step.wait !== undefined) return 'it is a wait, and not a call';
  if (isStopped(state, id)) return 'it is stopped already';
  const hasResult =
    stepState(state, id).kind === 'completed' || finalFailure(state, step, true) !== undefined;
  if (hasResult || isClosed(state, id)) return 'it has ended';
  if (!isOpen(state.phase) || isUnwinding(state)) return 'its task has ended, or is being undone';
  if (isProtectedByPivot(state, id)) return 'a pivot and the steps after it must complete';
  if (state.cancellation !== undefined) return 'its task is being cancelled';
  if (isHandoff(step))
    return `it has taken over the conversation of "${step.call.by}": cancel that step, or the whole task`;
  return undefined;
}

/**
 * Returns the events of an accepted update. It checks nothing again: the workflow handles an update before the results
 * of the same workflow task, but history has them first.
 */
export function stopEvents(state: TaskState, request: unknown): TaskEvent[] {
  const step = isRecord(request) ? request['step'] : undefined;
  if (typeof step !== 'string' || callStep(state, step) === undefined || isStopped(state, step)) return [];
  return [{ type: 'stepStopped', step, by: 'person' }];
}

/** Returns the events for the calls whose signals a function has aborted before it got their results. */
export function abortEvents(state: TaskState, aborted: readonly string[]): TaskEvent[] {
  // A spare call loses its earlier stop when the function makes it again.
  const isRecorded = (step: string): boolean => isStopped(state, step) && !callStep(state, step)?.call?.spare;
  return aborted
    .filter((step) => !isRecorded(step) && !isProtectedByPivot(state, step))
    .map((step) => ({ type: 'stepStopped', step, by: 'signal' }));
}

function isProtectedByPivot(state: TaskState, id: string): boolean {
  const chain = [callStep(state, id), ...callersOf(state, id)];
  return mustComplete(state) || chain.some((step) => step?.kind === 'pivot');
}
