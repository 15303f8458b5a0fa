/** Questions of agents to people. A step that waits for an answer does not occupy a worker. */
import type { Duration } from '@temporalio/common';
import { NAME_MAXIMUM_LENGTH } from '../../core/task/approval';
import { type QuestionFailure, questionHash } from '../../core/task/questions';
import { makePurposeField } from '../../core/task/question-purpose';
import { CadreError, fieldError } from '../../core/errors/failures';
import { isRecord, jsonBytes } from '../../core/values/json';
import type { HandedBack } from '../../core/attempt/handed-back';
import type { ArtifactStore } from '../../storage/artifact-store';
import { store } from '../../storage/stored-values';
import { durationMs } from '../definition/policy-fields';
import type { StepAnswers } from './step-answers';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Question that an agent asks a person with {@link Ask}. */
export interface Question {
  /** Name that is unique among the step's questions and the same in every attempt. 1 to 100 characters. */
  readonly name: string;
  /** Text of the question, up to 2,000 characters. */
  readonly question: string;
  /**
   * Permitted answers: 1 to 20 texts of up to 200 characters. Default: any text of up to 10,000 characters.
   */
  readonly options?: readonly string[];
  /** JSON of up to 1 MiB to show next to the question, such as a draft to approve. */
  readonly about?: unknown;
  /** Time limit for the answer, from 1 second to 365 days. Default: none. */
  readonly answerWithin?: Duration;
  /**
   * Names of the people who may answer: 1 to 100 names of up to 200 characters. Default: anyone with access
   * to the server.
   */
  readonly from?: readonly string[];
}

/** Answer of a person. */
export interface Answer {
  readonly answer: string;
  /**
   * Name that the person gave, or empty. Cadre does not verify it: the server's access control decides who
   * can answer.
   */
  readonly by: string;
  /** Reason for the answer, or empty. */
  readonly note: string;
  /** Time of the answer, in ms since 1970. */
  readonly at: number;
}

/**
 * Asks a person and returns the answer. If there is no answer yet, the attempt ends here and the step waits
 * without occupying a worker. When the answer arrives, the step runs again from its start. Code before the
 * question must therefore be safe to repeat, as recorded calls and `once` are.
 *
 * An answer is valid only for the question as it was asked. If any field except the time limit changes, the
 * person is asked again.
 *
 * Throws QuestionExpired if there is no answer in time, and QuestionInvalid for an invalid question. Only
 * agents that run a step can ask.
 */
export type Ask = (question: Question) => Promise<Answer>;

/** Dependencies of {@link makeAsk}. */
export interface AskOptions {
  /** Answers to the step's questions so far. */
  readonly answers: StepAnswers;
  readonly artifacts: ArtifactStore;
  /** Returns the progress that the next attempt continues from. */
  readonly kept: () => HandedBack;
  /** Ends the attempt with this error, even if the agent catches it. */
  readonly end: (asked: CadreError) => void;
  /** Receives a question that has no answer yet. */
  readonly onAsked?: (question: Question & Pick<QuestionFailure, 'purpose'>) => void;
}

/** Makes the `ask` function of one attempt. */
export function makeAsk({ answers, artifacts, kept, end, onAsked }: AskOptions): Ask {
  return async (candidate) => {
    const { about, answerWithin, ...question } = readQuestion(candidate);
    const hash = questionHash({ ...question, about });
    const { name } = question;
    const given =
      answers.findInState(name, hash) ?? (answers.hasStored ? await answers.findInStore(hash) : undefined);
    if (given?.kind === 'expired') {
      throw new CadreError('QuestionExpired', `Nobody answered the question "${name}" in time`);
    }
    if (given !== undefined) {
      const { answer, by, note, at } = given;
      return { answer, by, note, at };
    }
    const storedAnswers = answers.areLarge ? await answers.store() : undefined;
    const purpose = makePurposeField(candidate);
    const details: QuestionFailure = {
      ...question,
      ...purpose,
      ...(about === undefined ? {} : { about: await store(artifacts, about, ABOUT_INLINE_BYTES) }),
      hash,
      ...omitUndefined({ answerWithin, storedAnswers }),
      ...kept(),
    };
    const asked = new CadreError(
      'QuestionAsked',
      `Waiting for the answer of a person: ${question.question}`,
      { details },
    );
    onAsked?.({ ...question, ...purpose, about });
    end(asked);
    throw asked;
  };
}

/** Rejects every question. For agents that lead, vote or undo, which cannot wait for a person. */
export const refuseQuestion: Ask = () =>
  Promise.reject(new CadreError('QuestionInvalid', 'Only an agent that runs a step can ask a person'));

/** Question after its check, with the time limit in ms. */
export interface CheckedQuestion extends Omit<Question, 'answerWithin'> {
  readonly answerWithin?: number;
}

/** Parses a question. Throws QuestionInvalid, which names the field. */
export function readQuestion(candidate: unknown): CheckedQuestion {
  const given = isRecord(candidate) ? candidate : {};
  const unknown = Object.keys(given).find((field) => !FIELDS.some((one) => one === field));
  if (unknown !== undefined) throw invalid(unknown, `omitted (the fields are ${FIELDS.join(', ')})`, given);
  const { name, question, options, from } = given;
  if (!isText(name, NAME_LENGTH)) throw invalid('name', `1 to ${NAME_LENGTH} characters`, given);
  if (!isText(question, QUESTION_LENGTH))
    throw invalid('question', `1 to ${QUESTION_LENGTH} characters`, given);
  if (options !== undefined && !areTexts(options, OPTIONS_MAXIMUM)) {
    throw invalid(
      'options',
      `1 to ${OPTIONS_MAXIMUM} different texts of 1 to ${TEXT_LENGTH} characters`,
      given,
    );
  }
  if (from !== undefined && !areTexts(from, FROM_MAXIMUM)) {
    throw invalid('from', `1 to ${FROM_MAXIMUM} different names of 1 to ${TEXT_LENGTH} characters`, given);
  }
  const within = limitOf(given);
  const about = aboutOf(given);
  const checked: CheckedQuestion = {
    name,
    question,
    ...omitUndefined({ options, from }),
  };
  const bytes = jsonBytes(checked);
  if (bytes > QUESTION_MAXIMUM_BYTES) {
    const message = `Expected a question with its options and names to be at most ${QUESTION_MAXIMUM_BYTES} bytes, got ${bytes}: move long content to \`about\``;
    throw new CadreError('QuestionInvalid', message);
  }
  return {
    ...checked,
    ...omitUndefined({ about, answerWithin: within }),
  };
}

const FIELDS = ['name', 'question', 'options', 'about', 'answerWithin', 'from'] satisfies (keyof Question)[];
const NAME_LENGTH = 100;
const QUESTION_LENGTH = 2000;
const OPTIONS_MAXIMUM = 20;
const FROM_MAXIMUM = 100;
const TEXT_LENGTH = NAME_MAXIMUM_LENGTH;
/** This is small because the task's state may contain the questions of a hundred steps. */
const QUESTION_MAXIMUM_BYTES = 8 * 1024;
const ABOUT_INLINE_BYTES = 1024;
const ABOUT_MAXIMUM_BYTES = 1024 * 1024;
const WITHIN_RANGE = [1000, 365 * 24 * 60 * 60 * 1000] as const;

function isText(value: unknown, maximum: number): value is string {
  return typeof value === 'string' && value.trim() !== '' && value.length <= maximum;
}

function areTexts(value: unknown, maximum: number): value is readonly string[] {
  if (!Array.isArray(value) || value.length === 0 || value.length > maximum) return false;
  return value.every((one) => isText(one, TEXT_LENGTH)) && new Set(value).size === value.length;
}

function limitOf(given: Record<string, unknown>): number | undefined {
  if (given['answerWithin'] === undefined) return undefined;
  const within = durationMs(given['answerWithin'] as Duration);
  const [least, most] = WITHIN_RANGE;
  if (within >= least && within <= most) return within;
  throw invalid(
    'answerWithin',
    `milliseconds or a duration such as '2 hours', from 1 second to 365 days`,
    given,
  );
}

/** Returns a JSON copy of `about`, so that its hash is the same in every attempt. */
function aboutOf(given: Record<string, unknown>): unknown {
  const { about } = given;
  if (about === undefined) return undefined;
  let json: string | undefined;
  try {
    json = JSON.stringify(about);
  } catch {
    json = undefined;
  }
  if (json === undefined) throw invalid('about', 'JSON', given);
  if (Buffer.byteLength(json) > ABOUT_MAXIMUM_BYTES) throw invalid('about', 'JSON of at most 1 MiB', given);
  return JSON.parse(json) as unknown;
}

function invalid(field: string, expected: string, given: Record<string, unknown>): CadreError {
  return fieldError('QuestionInvalid', `\`${field}\` of a question`, expected, given[field]);
}
