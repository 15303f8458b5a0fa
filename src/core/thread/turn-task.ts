/** The data with which the task of a turn begins and ends that turn. Histories store these types, so only add fields. */
import type { Spent } from '../budget/account';
import type { Budget } from '../budget/budget';
import type { FailureInfo } from '../errors/failures';
import { canonicalJson } from '../values/json';
import { oneLine } from '../text/one-line';
import type { TaskInput } from '../task/input';
import type { TaskState } from '../event-log/state';
import type { SentText } from './records';
import { hashOf } from './turn';

/** Names one claim of a thread. */
export interface ClaimId {
  /** Random id of the thread's first claim. A thread that starts again after its deletion has another one. */
  readonly epoch: string;
  readonly number: number;
}

/** The memo of a turn's task. Resumes and forks do not have it, and neither do turns of earlier releases. */
export interface TurnPlace extends ClaimId {
  readonly key: string;
  readonly turn: string;
  /** Identifies the message. After a restore of the store, its id may be used again. Absent in earlier releases. */
  readonly message?: { readonly hash: string; readonly at: number };
}

/** The id of a notice decides its content. */
export function hashMessage({ notice, text, files, replaces = '', owner = '' }: SentText): string {
  return hashOf(notice ? [] : [text, canonicalJson(files), replaces, owner]);
}

export interface TurnSettings {
  /** The agent that the sender named. */
  readonly agent: string;
  /** Lower bound for the number of ended turns. */
  readonly ended: number;
  /** The thread's budget, and the usage that its account has not seen. */
  readonly budget?: Budget;
  readonly beforeAccount?: Spent;
}

/** The input of a turn's task. */
export interface TurnInput extends TaskInput {
  readonly turn: TurnSettings;
}

/** `waits`: a turn that this one replaces is ending or being undone, or a restore has put turns ahead of it. */
export type TurnOpening = Pick<TaskInput, 'plan'> | { readonly refusal: FailureInfo } | 'waits';

/** The local activities of a turn's task. */
export interface TurnTaskActivities {
  cadreOpenTurn(place: TurnPlace, input: TurnInput): Promise<TurnOpening>;
  /** Returns true if the history has the answer before any cancellation or time limit. */
  cadreCheckAnswer(place: TurnPlace): Promise<boolean>;
  /** Adds the turn to the transcript, and lets the next one start. `state`: the final state of the task. */
  cadreCloseTurn(place: TurnPlace, state: TaskState): Promise<void>;
}

/** The local activity of a background job. */
export interface JobTaskActivities {
  cadreWakeThread(task: string): Promise<void>;
}

/** The optional argument of the signal that wakes `cadreNextTurn`. */
export interface ThreadChange {
  /** The task of a job may be about to end, and cannot send a signal after that. */
  readonly isEnding?: true;
}

/** The local activity of `cadreNextTurn`. */
export interface NextTurnActivities {
  /** Starts the thread's first unfinished turn if necessary. Returns true if turns still wait, or jobs are open. */
  cadreAdvanceThread(key: string): Promise<boolean>;
}

export const WITHDRAWN: FailureInfo = {
  type: 'Cancelled',
  message: 'The turn was cancelled before it started',
};

export const DROPPED: FailureInfo = {
  type: 'TaskNotFound',
  message:
    'The thread dropped the turn before its start. Check that clients and workers use the same artifact store, that the workers are not older than the client, that no workflow of the thread was terminated, and that the store was not restored from a backup. Then send the message again with a new id',
};

export const ID_TAKEN: FailureInfo = {
  type: 'MessageRefused',
  message:
    'A message with other content has used this id, and the store has lost it, probably in a restore from a backup. Send the message with a new id, or repeat the edit',
};

const GOAL_MAXIMUM_LENGTH = 200;

export function makeTurnGoal({ text }: SentText): string {
  return oneLine(text, GOAL_MAXIMUM_LENGTH) || 'A message without text';
}
