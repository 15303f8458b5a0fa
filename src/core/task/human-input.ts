/**
 * Messages from people and timers to a task, and the events that they cause. The workflow and the log share
 * this code.
 */
import {
  type HumanAnswer,
  ANSWERS,
  NOTE_MAXIMUM_LENGTH,
  readHumanAnswer,
  readPerson,
  NO_ANSWER,
  refusalFailure,
} from './approval';
import { type QuestionFailure, TASK_ANSWERS_MAXIMUM_BYTES } from './questions';
import { CadreError, type FailureInfo, inputInvalid } from '../errors/failures';
import { isRecord, jsonBytes } from '../values/json';
import type { AgentStep } from './plan';
import { RESOLUTIONS, type Resolution, hasFailedUndo } from '../saga/compensation-stack';
import type { TaskEvent } from '../event-log/event';
import { SAVE_STEP } from '../crdt/saving/saves';
import { failureEvent } from '../event-log/step-events';
import { type TaskState, isUnwinding, planStep, stepState } from '../event-log/state';
import type { ModelUsage } from '../budget/usage';
import { voteOfTimer } from './vote';
import { omitUndefined } from '../values/omit-undefined';
import { keepEvents, waitsAtLimit } from '../delegation/full-task';
import { callTimerEvents } from '../delegation/waits';
import { lateUndoEvents } from '../saga/early-undo';

/** A person's decision about a step or compensation that ran out of attempts. */
export interface HumanDecision {
  readonly step: string;
  readonly how: Resolution;
  /** Reason, shown in the log. Up to 500 characters. Empty if there is none. */
  readonly note: string;
  /** Name of the person. It is not verified. Up to 200 characters. */
  readonly by?: string;
  /** @internal Present if the person has seen a card: its hash. See `hashParking`. */
  readonly hash?: string;
  /** @internal Present after a preview: the only wait to which the decision applies. See `waitId` and `hashChanges`. */
  readonly wait?: string;
}

/** Returns `candidate` as a decision. Throws InputInvalid, which names the field. */
export function readHumanDecision(candidate: unknown): HumanDecision {
  const { step, how, note = '', wait, by, hash } = isRecord(candidate) ? candidate : {};
  const known = RESOLUTIONS.find((one) => one === how);
  if (typeof step !== 'string') throw inputInvalid('`step`', 'the id of a step', step);
  if (known === undefined) throw inputInvalid('`how`', RESOLUTIONS.join(' or '), how);
  if (typeof note !== 'string' || note.length > NOTE_MAXIMUM_LENGTH) {
    throw inputInvalid('`note`', `a text of at most ${NOTE_MAXIMUM_LENGTH} characters`, note);
  }
  const seen = { ...(typeof wait === 'string' && { wait }), ...(typeof hash === 'string' && { hash }) };
  return { step, how: known, note, ...readPerson(by), ...seen };
}

/** Returns `candidate` as a decision, or undefined if it is invalid. */
export function humanDecisionOf(candidate: unknown): HumanDecision | undefined {
  return readOr(readHumanDecision, candidate);
}

/** Returns `candidate` as an answer, or undefined if it is invalid. */
export function humanAnswerOf(candidate: unknown): HumanAnswer | undefined {
  return readOr(readHumanAnswer, candidate);
}

function readOr<Value>(read: (candidate: unknown) => Value, candidate: unknown): Value | undefined {
  try {
    return read(candidate);
  } catch {
    return undefined;
  }
}

/** Returns true if `step`, its compensation or the task's save waits for a person's decision. */
export function isParked(state: TaskState, step: string): boolean {
  if (state.parkedSave !== undefined) return step === SAVE_STEP;
  if (hasFailedUndo(state, step)) return true;
  return !isUnwinding(state) && stepState(state, step).kind === 'parked';
}

/** Returns the events of a person's decision about a parked step, a failed compensation or a failed save. */
export function resolvedEvents(state: TaskState, decision: HumanDecision): TaskEvent[] {
  const event = resolvedEvent(state, decision);
  const keeps = event.type === 'stepResolved' && event.how === 'skip' && waitsAtLimit(state, event.step);
  return keeps ? keepEvents(state, decision) : [event];
}

/** Returns the only event of a decision that does not keep the work of a full task. */
export function resolvedEvent(state: TaskState, { step, how, note, by, wait }: HumanDecision): TaskEvent {
  const decided = { how, note, ...omitUndefined({ by }) };
  if (state.parkedSave !== undefined) return { type: 'saveResolved', ...decided };
  const isAboutUndo = how === 'release' || isUnwinding(state) || hasFailedUndo(state, step);
  const type = isAboutUndo ? 'compensationResolved' : 'stepResolved';
  return { type, step, ...decided, ...(wait !== undefined && how !== 'accept' && { inBulk: true }) };
}

/**
 * Throws NotAsked if `answering` does not match the step's current question. Throws InputInvalid if the
 * answer is not one of the options, if this person may not answer, or if the task's answers become too large.
 */
export function checkAnswer(state: TaskState, answering: HumanAnswer): void {
  const { step, answer, hash, by = '' } = answering;
  const asked = stepState(state, step);
  if (asked.kind !== 'awaitingApproval' && asked.kind !== 'asking') {
    throw new CadreError('NotAsked', `The step "${step}" has no open question: ${asked.kind}`);
  }
  if (hash !== asked.hash) {
    const message =
      asked.kind === 'asking'
        ? `The question of the step "${step}" has changed: its hash is ${asked.hash}, not ${hash}. Read it again`
        : `The input of the step "${step}" has changed: its hash is ${asked.hash}, not ${hash}. Read it again`;
    throw new CadreError('NotAsked', message);
  }
  const options = asked.kind === 'asking' ? asked.options : ANSWERS;
  if (options?.includes(answer) === false) throw inputInvalid('`answer`', options.join(' or '), answer);
  const from = asked.kind === 'asking' ? asked.from : undefined;
  if (from?.includes(by) === false) throw inputInvalid('`by`', from.join(' or '), by);
  if (asked.kind === 'asking') checkRoom(state, answering);
}

/** Throws InputInvalid if the answers to all unfinished steps would exceed the size limit of the state. */
function checkRoom({ answers = {} }: TaskState, answering: HumanAnswer): void {
  const bytes = jsonBytes(answers) + jsonBytes(answering);
  if (bytes <= TASK_ANSWERS_MAXIMUM_BYTES) return;
  throw new CadreError(
    'InputInvalid',
    `Expected the answers to unfinished steps to have at most ${TASK_ANSWERS_MAXIMUM_BYTES} bytes together, got ${bytes}: shorten the answer, or wait until other steps are completed`,
  );
}

/**
 * Returns the events of a person's answer, in order. Refusing an approval fails the step. `at`: in ms since
 * 1970.
 */
export function answerEvents(state: TaskState, answering: HumanAnswer, at: number): TaskEvent[] {
  const { step, answer, hash, note, by = '' } = answering;
  const asked = stepState(state, step);
  if (asked.kind === 'asking') {
    return [{ type: 'questionAnswered', step, name: asked.name, hash, answer, by, note, at }];
  }
  const answered: TaskEvent = { type: 'approvalAnswered', ...answering, at };
  if (answer === 'yes') return [answered];
  return [answered, failureEvent(state, step, refusalFailure(note))];
}

/** Name of the memo that lists the steps that wait for an answer, by step id. */
export const ASKED_MEMO = 'asked';

/** One question in the memo {@link ASKED_MEMO}. */
export interface OpenQuestion {
  /** Hash of the input to approve, or of the agent's question. */
  readonly hash: string;
  /** Name of the agent's question. Absent for an approval. */
  readonly question?: string;
  /** End of the time to answer, in ms since 1970. Absent if there is no limit. */
  readonly until?: number;
  /** The step itself. Present for a saga in workflow code, because no plan contains the step. */
  readonly step?: AgentStep;
}

/** Returns the value of the memo {@link ASKED_MEMO} for `state`. `own`: true for a saga in workflow code. */
export function askedMemo(
  state: TaskState,
  { own = false }: { own?: boolean } = {},
): Record<string, OpenQuestion> {
  const asked: Record<string, OpenQuestion> = {};
  for (const [id, now] of Object.entries(state.steps)) {
    if (now.kind === 'asking') {
      const { hash, name, until } = now;
      asked[id] = { hash, question: name, ...omitUndefined({ until }) };
    }
    if (now.kind !== 'awaitingApproval') continue;
    const step = own ? planStep(state, id) : undefined;
    asked[id] = {
      hash: now.hash,
      ...omitUndefined({ until: now.until }),
      ...(step?.agent === undefined ? {} : { step }),
    };
  }
  return asked;
}

/** Data from history about an attempt that ended with a question. */
export interface AttemptWithQuestion {
  readonly agent: string;
  readonly asked: QuestionFailure;
  /** Model usage of the step so far. */
  readonly usage?: readonly ModelUsage[];
}

/** Returns the event of an agent's question. `until`: end of the time to answer, in ms since 1970. */
export function questionAskedEvent(
  step: string,
  { agent, asked: { answerWithin: _within, ...asked }, usage }: AttemptWithQuestion,
  until: number | undefined,
): TaskEvent & { type: 'questionAsked' } {
  return {
    type: 'questionAsked',
    step,
    agent,
    ...asked,
    ...omitUndefined({ until, usage }),
  };
}

/**
 * Returns the events that a change of the memo {@link ASKED_MEMO} represents. `asking` returns the history data of
 * the step's last attempt that ended with a question.
 */
export function askedEvents(
  state: TaskState,
  memo: unknown,
  asking: (step: string) => AttemptWithQuestion | undefined,
): TaskEvent[] {
  const now = isRecord(memo) ? memo : {};
  const before = askedMemo(state);
  const requested = Object.entries(now).flatMap(([id, asked]): TaskEvent[] => {
    if (!isRecord(asked) || typeof asked['hash'] !== 'string' || before[id]?.hash === asked['hash'])
      return [];
    const { hash, step, question, until } = asked as unknown as OpenQuestion;
    if (question !== undefined) {
      const ended = asking(id);
      return ended === undefined ? [] : [questionAskedEvent(id, ended, until)];
    }
    const added: TaskEvent[] =
      step === undefined || planStep(state, id) !== undefined ? [] : [{ type: 'stepAdded', step }];
    return [...added, { type: 'approvalRequested', step: id, hash, ...omitUndefined({ until }) }];
  });
  const withdrawn = Object.keys(before).flatMap((step): TaskEvent[] =>
    Object.hasOwn(now, step) ? [] : [withdrawnEvent(state, step)],
  );
  return [...requested, ...withdrawn];
}

/** Returns the event that withdraws the question or approval request of `step`. */
export function withdrawnEvent(state: TaskState, step: string): TaskEvent {
  const asks = stepState(state, step).kind === 'asking';
  return { type: asks ? 'questionWithdrawn' : 'approvalWithdrawn', step };
}

/** Summary of the timer for a task's time limit. */
export const TIME_LIMIT_TIMER = 'time limit';

/** Returns the summary of the timer for an answer to `step`. */
export function answerTimer(step: string): string {
  return `answer to ${step}`;
}

/** Returns the summary of the timer for the `scheduleToClose` of a step that waits for its delegates. */
export function callerLimitTimer(step: string): string {
  return `time limit of ${step}`;
}

/**
 * Returns the events of a timer that fired, based on its summary. The list is empty if the timer no longer
 * matters.
 */
export function timerEvents(state: TaskState, summary: string): TaskEvent[] {
  if (summary === TIME_LIMIT_TIMER) return [{ type: 'timeLimitReached' }];
  const caller = /^time limit of (.+)$/.exec(summary)?.[1];
  if (caller !== undefined && stepState(state, caller).kind === 'suspended')
    return [failureEvent(state, caller, OUT_OF_TIME)];
  const vote = voteOfTimer(summary);
  if (vote !== undefined) {
    return stepState(state, vote).kind === 'voting' ? [{ type: 'voteTimedOut', step: vote }] : [];
  }
  const step = /^answer to (.+)$/.exec(summary)?.[1];
  if (step === undefined) return lateUndoEvents(state, summary) ?? callTimerEvents(state, summary);
  const { kind } = stepState(state, step);
  if (kind === 'asking') return [{ type: 'questionExpired', step }];
  if (kind !== 'awaitingApproval') return [];
  return [{ type: 'approvalTimedOut', step }, failureEvent(state, step, NO_ANSWER)];
}

/** The same failure as that of an activity that reaches this limit. */
const OUT_OF_TIME: FailureInfo = { type: 'TimedOut', message: 'Timed out: SCHEDULE_TO_CLOSE' };
