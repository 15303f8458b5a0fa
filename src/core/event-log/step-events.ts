/** Events that follow from the end of a step's activity. The workflow and the log share this code. */
import { isApprovalFailure } from '../task/approval';
import { type Refusal, isShortRefusal, readRefusal } from '../breaker/refusal';
import { type FailureInfo, type FailureType, isFailureType } from '../errors/failures';
import { isRecord } from '../values/json';
import type { OnOpen } from '../attempt/policy';
import type { ActOutcome, Suspension } from '../task/activity-payloads';
import { type StackEntry, findCompensation, isLate, neverBegan } from '../saga/compensation-stack';
import type { TaskEvent } from './event';
import {
  type TaskState,
  actorOf,
  assignmentOf,
  mustComplete,
  pivotPassed,
  planStep,
  policyOf,
} from './state';
import { usageField } from '../budget/usage';
import { omitUndefined } from '../values/omit-undefined';
import { PERSON } from '../naming/names';
import { callStep, callersOf } from '../delegation/call-tree';
import { callsProblem, selectFittingCalls } from '../delegation/call-limits';
import { isTaskFull } from '../delegation/full-task';
import type { MapOutcome } from '../delegation/map';
import { guardRepeatedCalls } from '../delegation/repeated-calls';
import type { RecordedField } from '../attempt/recorded';
import { countOf } from '../text/count-of';
import { hasEarlyUndo, keepsAgentForCalls } from '../task/replacement';
import { agentAccount } from '../budget/budget';
import { listGatedAgents } from '../task/gated-agents';

/** Returns the events of an attempt that returned: its step completes, or waits for its calls. */
export function outcomeEvents(state: TaskState, step: string, outcome: ActOutcome): TaskEvent[] {
  if (isMapOutcome(outcome)) return [rowsEvent(step, outcome), endOfMap(state, step, outcome)];
  const { suspension } = outcome;
  if (suspension === undefined) return actEvents(step, outcome);
  const calls = outcome.refusable ? selectFittingCalls(state, step, suspension.calls) : suspension.calls;
  const fitting: Suspension =
    calls.length < suspension.calls.length ? { ...suspension, calls, full: true } : suspension;
  return [suspensionEvent(state, step, fitting, usageField(outcome))];
}

/** Returns the event of a step that waits for its calls. It is parked if they do not fit, and fails if they are invalid. */
export function suspensionEvent(
  state: TaskState,
  step: string,
  { parksAtLimit, ...suspension }: Suspension,
  usage: Pick<ActOutcome, 'usage'> = {},
): TaskEvent {
  const problem = callsProblem(state, step, suspension.calls, parksAtLimit);
  // The guard of an open original needs the policies of agents that are called for the first time.
  const known = state.isOriginalOpen
    ? { ...state, policies: { ...suspension.policies, ...state.policies } }
    : state;
  const calls = guardRepeatedCalls(known, step, suspension.calls);
  if (problem === undefined) return { type: 'stepSuspended', step, ...suspension, calls, ...usage };
  return failureEvent(state, step, { type: problem.type, message: problem.message, final: true, ...usage });
}

/** Returns the events of a successful step, in order. */
export function actEvents(step: string, outcome: ActOutcome): TaskEvent[] {
  const { output, decisions, knowledge, report, noWrites, doubts, history, isOutputTrusted } = outcome;
  const completed: TaskEvent = {
    type: 'stepCompleted',
    step,
    output,
    ...omitUndefined({ knowledge, report, noWrites, doubts, history, isOutputTrusted }),
    ...usageField(outcome),
  };
  return decisions === undefined ? [completed] : [{ type: 'decisionsRecorded', step, decisions }, completed];
}

function isMapOutcome(outcome: unknown): outcome is MapOutcome {
  return isRecord(outcome) && isRecord(outcome['rows']);
}

function rowsEvent(step: string, { rows }: MapOutcome): TaskEvent {
  return { type: 'rowsCounted', step, ...rows };
}

function endOfMap(state: TaskState, step: string, { output, failure, cancelled }: MapOutcome): TaskEvent {
  if (cancelled) return { type: 'stepCancelled', step };
  return failure === undefined ? { type: 'stepCompleted', step, output } : failureEvent(state, step, failure);
}

/** Returns the events of a compensation that returned. `outcome`: the result of its activity. */
export function undoEvents(entry: StackEntry, outcome: unknown): TaskEvent[] {
  return isMapOutcome(outcome)
    ? [rowsEvent(entry.step, outcome), ...endOfUndoneMap(entry, outcome)]
    : [compensatedEvent(entry, outcome)];
}

/** Returns the events of a compensation that has run out of attempts. */
export function failedUndoEvents(
  state: TaskState,
  entry: StackEntry,
  failure: FailureInfo,
  recorded: RecordedField = {},
): TaskEvent[] {
  const { step, agent } = entry;
  const failed = { type: 'compensationFailed' as const, step, agent, failure, ...recorded };
  const { kind = 'running', early } = findCompensation(state, entry) ?? {};
  // A compensation does not count as running during a try on a timer.
  if (kind !== 'running') return [{ ...failed, timed: true }];
  const becomesLate = early && !isLate(state, entry);
  return becomesLate ? [{ type: 'compensationLate', step, agent }, failed] : [failed];
}

/** A map with effects that stay counts as skipped. No person is asked a second time. */
function endOfUndoneMap({ step, agent }: StackEntry, { failure, skipped }: MapOutcome): TaskEvent[] {
  if (failure !== undefined) return [{ type: 'compensationFailed', step, agent, failure }];
  if (skipped === undefined) return [{ type: 'compensated', step, agent }];
  const message = `${countOf(skipped, 'compensation')} of its rows failed`;
  return [
    { type: 'compensationFailed', step, agent, failure: { type: 'StepFailed', message } },
    { type: 'compensationResolved', step, how: 'skip', note: 'A person skipped them in the rows' },
  ];
}

/** Returns the event of a completed compensation of an agent. */
export function compensatedEvent({ step, agent }: StackEntry, outcome: unknown): TaskEvent {
  const decisions = isRecord(outcome) ? (outcome as Partial<ActOutcome>).decisions : undefined;
  return {
    type: 'compensated',
    step,
    agent,
    ...omitUndefined({ decisions }),
    ...usageField(outcome),
  };
}

/** Returns the event of a failed `step`: it fails, or is parked if it must not fail. */
export function failureEvent(
  state: TaskState,
  step: string,
  thrown: FailureInfo,
  { recorded }: RecordedField = {},
): TaskEvent {
  const { short: _short, ...ordinary } = thrown;
  // A failure with a shortfall stops the whole task.
  const failure = isReturnedShortfall(state, step, thrown) ? ordinary : thrown;
  const type = mustPark(state, step, failure) ? 'stepParked' : 'stepFailed';
  return { type, step, failure, ...omitUndefined({ recorded }) };
}

/** Returns true if a delegate has reached its own daily budget, and its caller's model gets that failure. */
export function isReturnedShortfall(state: TaskState, id: string, { short }: FailureInfo): boolean {
  const step = short && callStep(state, id);
  if (step?.call?.returnsFailure === undefined) return false;
  return short?.account === agentAccount(actorOf(state, step));
}

/**
 * Returns true if a person has to decide about the failed step. This applies to retryable steps, to a pivot
 * that may have had an effect, to steps with an unknown outcome, to callers whose code has changed or whose task is full, and to
 * steps whose stored data is missing, damaged or forbidden.
 */
function mustPark(state: TaskState, step: string, failure: FailureInfo): boolean {
  if (failure.type === ('OutcomeUnknown' satisfies FailureType) || failure.needsPerson) return true;
  if (failure.type === ('CodeChanged' satisfies FailureType) || isTaskFull(failure)) return true;
  // The row returns to its batch, which can continue it with a larger budget.
  if (state.row !== undefined && failure.short !== undefined && state.cancellation === undefined)
    return false;
  // An unanswered `ask` has no effect, so its caller can handle it after the pivot too.
  if (failure.type === ('QuestionExpired' satisfies FailureType) && isPlainQuestion(state, step))
    return false;
  if (isApprovalFailure(failure)) return mustComplete(state);
  const kind = pivotPassed(state) ? 'retryable' : planStep(state, step)?.kind;
  const callers = callersOf(state, step);
  if (kind === 'retryable' || callers.some((caller) => caller.kind === 'retryable')) return true;
  // A reached budget would stop a pivot that may have had an effect.
  if (failure.short !== undefined && callers.some((caller) => caller.kind === 'pivot')) return true;
  if (kind !== 'pivot') return false;
  if (neverBegan(failure)) return state.attempted?.[step] === true;
  // Cadre's own final failures, such as an output that does not match its schema, occur after the agent has
  // acted.
  return failure.final !== true || isFailureType(failure.type);
}

function isPlainQuestion(state: TaskState, id: string): boolean {
  const step = callStep(state, id);
  return step?.agent === PERSON && step.kind === undefined;
}

/**
 * Returns the events of a step that the breaker of `agent` refused: the step waits, goes to the fallback
 * agent, or fails. A pivot that may have had an effect, and code that has called others, keep their agent. After a short refusal, such as a
 * provider's requested pause, the step always waits.
 */
export function refusalEvents(
  state: TaskState,
  step: string,
  agent: string,
  failure: FailureInfo,
  details: unknown,
): TaskEvent[] {
  const refusal = readRefusal(details);
  const wait: TaskEvent = { type: 'stepRefused', step, agent, ...refusal };
  const onOpen = chooseOnOpen(state, agent, refusal);
  if (onOpen === 'wait') return [wait];
  const begun = refusal.began === true || state.attempted?.[step] === true;
  if (onOpen === 'fail') {
    return [failureEvent(state, step, refusal.began ? { ...failure, began: true } : failure, refusal)];
  }
  const stays = (planStep(state, step)?.kind === 'pivot' && begun) || keepsAgentForCalls(state, step);
  if (stays || policyOf(state, onOpen.fallback) === undefined) return [wait];
  if (listGatedAgents(state, step).includes(onOpen.fallback)) return [wait];
  // An earlier agent of the step would work with keys that are undone already.
  const hasTried = assignmentOf(state, step)?.before.includes(onOpen.fallback);
  if (hasTried && hasEarlyUndo(state, step)) return [wait];
  return [{ type: 'stepFellBack', step, agent: onOpen.fallback, from: agent, ...refusal }];
}

/** Returns the event of a ballot that a breaker refused: the ballot waits or is spoiled. */
export function ballotRefusal(
  state: TaskState,
  ballot: { readonly step: string; readonly voter: number },
  agent: string,
  failure: FailureInfo,
  details: unknown,
): TaskEvent {
  const { breaker, why, retryAfter } = readRefusal(details);
  return chooseOnOpen(state, agent, { why }) === 'fail'
    ? { type: 'ballotSpoiled', ...ballot, agent, failure }
    : { type: 'ballotRefused', ...ballot, agent, breaker, why, retryAfter };
}

/** Returns what to do with a refused call of `agent`. Short refusals always wait. */
export function chooseOnOpen(state: TaskState, agent: string, { why }: Pick<Refusal, 'why'>): OnOpen {
  return isShortRefusal(why) ? 'wait' : (policyOf(state, agent)?.breaker?.onOpen ?? 'wait');
}
