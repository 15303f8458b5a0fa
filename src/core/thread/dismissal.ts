/**
 * Ends a turn that waits only for approvals or browser calls. The workflow and the log share this code.
 *
 * 1. One update checks and changes the state, so either an answer counts or the dismissal does.
 * 2. The unfinished steps are skipped, so no agent runs again. The task completes, and a later undo finds its effects.
 */
import { callersOf } from '../delegation/call-tree';
import { type Action, nextActions } from '../engine/next-actions';
import type { FailureInfo } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import { answerEvents, withdrawnEvent } from '../task/human-input';
import type { Step } from '../task/plan';
import { readPurpose } from '../task/question-purpose';
import { type TaskState, mustComplete, stepState } from '../event-log/state';
import type { TurnOutcome } from './records';
import { ANSWER_STEP } from './turn';

export const DISMISS_UPDATE = 'cadreDismiss';

/** The outcome of a dismissed turn in its thread. Entries store it, so its message must not change. */
export const DISMISSED_TURN: FailureInfo = {
  type: 'Cancelled',
  message: 'The turn was dismissed. Its waiting calls were refused, and its completed calls were kept',
};

const NOTE = 'The turn was dismissed';

/** Returns true if the task waits only for approvals or browser calls. It does not check that the task is a turn. */
export function waitsOnlyForUser(state: TaskState): boolean {
  const { phase, plan } = state;
  if (phase.kind !== 'awaitingAnswer' && phase.kind !== 'awaitingApproval') return false;
  if (mustComplete(state)) return false;
  if (plan?.steps.some((step) => isWorking(state, step))) return false;
  const actions = nextActions(state, { running: new Set(), reassigns: true });
  return actions.every((action) => isWaitForUser(state, action));
}

/** Returns true if a dismissal has ended `step`. Default: the answer, and so the turn. */
export function isDismissed(state: TaskState, step = ANSWER_STEP): boolean {
  return 'dismissed' in stepState(state, step);
}

/** Returns true if the turn has answered or was dismissed, so that later turns build on its work. */
export function keepsWork(outcome: TurnOutcome): boolean {
  return 'output' in outcome || outcome.failure.message === DISMISSED_TURN.message;
}

/** Returns the events of a dismissal, or none if the task has other work. `at`: in ms since 1970. */
export function dismissalEvents(state: TaskState, at: number): TaskEvent[] {
  if (!waitsOnlyForUser(state)) return [];
  const depthOf = ({ id }: Step): number => callersOf(state, id).length;
  // The end of a caller would cancel its open calls, and the work of a cancelled call is undone.
  const deepestFirst = (state.plan?.steps ?? []).toSorted((one, other) => depthOf(other) - depthOf(one));
  return deepestFirst.flatMap(({ id }) => dismissStep(state, id, at));
}

function dismissStep(state: TaskState, step: string, at: number): TaskEvent[] {
  const now = stepState(state, step);
  const skipped: TaskEvent = { type: 'stepResolved', step, how: 'skip', note: NOTE, dismissed: true };
  if (now.kind === 'suspended') return [skipped];
  if (now.kind !== 'asking' && now.kind !== 'awaitingApproval') return [];
  if (state.attempted?.[step] || step === ANSWER_STEP) return [withdrawnEvent(state, step), skipped];
  return answerEvents(state, { step, answer: 'no', hash: now.hash, note: NOTE }, at);
}

function isWorking(state: TaskState, { id, run }: Step): boolean {
  const { kind } = stepState(state, id);
  // A called task completes or is undone as a whole, so it must not end halfway.
  if (kind === 'suspended') return run !== undefined;
  return kind === 'scheduled' || kind === 'voting' || kind === 'arbitrating';
}

function isWaitForUser(state: TaskState, action: Action): boolean {
  if (action.kind !== 'waitForAnswer') return false;
  const now = stepState(state, action.step.id);
  return now.kind !== 'asking' || readPurpose(now) !== 'other';
}
