/**
 * Questions that an agent asks a person during a step. An answer contains the hash of the question and is
 * valid only for that question.
 */
import { inputHash } from './approval';
import type { FailureInfo, FailureType } from '../errors/failures';
import { isRecord } from '../values/json';
import type { Stored } from '../values/stored';
import type { HandedBack } from '../attempt/handed-back';

export type QuestionPurpose = NonNullable<AskedQuestion['purpose']>;

/** A question as events and states store it. */
export interface AskedQuestion {
  /** Unique among the questions of the step. */
  readonly name: string;
  readonly question: string;
  /** The allowed answers. Absent if any text is allowed. */
  readonly options?: readonly string[];
  /** The data that the question is about. */
  readonly about?: Stored;
  /** People who may answer. Absent if anyone may. */
  readonly from?: readonly string[];
  /** Marks the questions that Cadre asks for a tool call. It is not part of the hash. */
  readonly purpose?: 'toolApproval' | 'browserCalls' | 'other';
  /** See {@link questionHash}. */
  readonly hash: string;
}

/**
 * Failure details of an attempt that ends with a question. The failure type is `QuestionAsked`. Such an
 * attempt does not count.
 */
export interface QuestionFailure extends AskedQuestion, HandedBack {
  /** Time to answer, in ms. Default: no limit. */
  readonly answerWithin?: number;
  /** Present if the attempt has stored the step's answers under this id. */
  readonly storedAnswers?: string;
}

/** The answer to a question, or its expiry, for later attempts. */
export type GivenAnswer = { readonly name: string; readonly hash: string } & (
  | {
      readonly kind: 'answered';
      readonly answer: string;
      /** Name that the person gave. It is not verified. Empty if there is none. */
      readonly by: string;
      /** Reason. Empty if there is none. */
      readonly note: string;
      /** Time of the answer, in ms since 1970. */
      readonly at: number;
    }
  | { readonly kind: 'expired' }
);

/** Maximum bytes of the answers to all steps together. A state over 2 MB cannot be passed to a new run. */
export const TASK_ANSWERS_MAXIMUM_BYTES = 512 * 1024;

/** Returns the SHA-256, in hex, of everything that an answer depends on. `about` is the value itself. */
export function questionHash({
  name,
  question,
  options,
  from,
  about,
}: Omit<AskedQuestion, 'about' | 'hash'> & { readonly about?: unknown }): string {
  return inputHash({ name, question, options, from, about });
}

/** Returns true if the failure only means that the step asks a person. */
export function isQuestionFailure({ type }: Pick<FailureInfo, 'type'>): boolean {
  return type === ('QuestionAsked' satisfies FailureType);
}

/** Returns the details of a failure of type `QuestionAsked`, or undefined if they are invalid. */
export function readQuestionFailure(details: unknown): QuestionFailure | undefined {
  if (!isRecord(details)) return undefined;
  const { name, question, hash, attemptsUsed } = details;
  const read = [name, question, hash].every((text) => typeof text === 'string');
  return read && typeof attemptsUsed === 'number' ? (details as unknown as QuestionFailure) : undefined;
}
