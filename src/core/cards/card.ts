/** The description of a question for the person who decides it. */
import type { TaskContext } from '../task/task-scope';

/**
 * Everything that a person needs to decide a question, an approval or a parked step. All texts are plain text, and may
 * contain words of users and models.
 */
export interface QuestionCard {
  readonly kind: 'approval' | 'question' | 'parked' | 'blocksQueue';
  readonly task: string;
  readonly step: string;
  /** Identifies the question as the card shows it. A step that is parked again gets another hash. */
  readonly hash: string;
  /** Time of the event that began the wait, in ms since 1970. */
  readonly since: number;
  /** The query that opens this card in an inbox of `inboxHandler`. Append it to the address of that route. */
  readonly link: string;
  readonly title: string;
  /** The beginning of the task's goal. */
  readonly goal: string;
  readonly tenant?: string;
  /** The owner of the chat, if the task is a turn or a job. */
  readonly owner?: string;
  /** The task's context, unless it is empty. Fields with names such as `token` or `password` have the value `(hidden)`. */
  readonly context?: TaskContext;
  /** The risks of this decision, such as a possible second payment. */
  readonly warnings: readonly string[];
  /** The other reasons why Cadre asks. */
  readonly reasons: readonly string[];
  /** The complete data that the decision is about, such as the input of a call. */
  readonly details: readonly CardDetail[];
  /** The latest calls that may have changed something, including those of a fork's original. */
  readonly earlierCalls: readonly CardCall[];
  /** Number of such calls that the card leaves out. */
  readonly omittedCalls: number;
  /** Absent if any text is an answer. Empty if the question's data cannot be read. */
  readonly answers?: readonly CardAnswer[];
  /** People who may answer. Absent if anyone may. */
  readonly from?: readonly string[];
  /** Deadline for the answer in ms since 1970. */
  readonly until?: number;
  /** Advice for the team's developers, with code between backticks. Do not show it to other people. */
  readonly advice: readonly string[];
}

export interface CardDetail {
  readonly label: string;
  readonly value: unknown;
}

/** A call that has run before the question. A long input or result is cut, and is then a text. */
export interface CardCall {
  /** Name of the tool or the agent. */
  readonly name: string;
  /** A phrase such as "done" or "failed, but may have had an effect". */
  readonly outcome: string;
  readonly input?: unknown;
  readonly result?: unknown;
  /** Present if the original of a fork has made the call: the id of that task. */
  readonly originalTask?: string;
  /** Present if the call equals the one that waits. */
  readonly isEqual?: true;
}

export interface CardAnswer {
  /** The text to send. */
  readonly answer: string;
  /** The text for a button. */
  readonly label: string;
  /** The consequences. Absent for the options of an agent's own question. */
  readonly effect?: string;
  /** Present if the answer needs a note that says why. */
  readonly needsNote?: true;
}

/** The fields that name a card as a person has seen it. */
export type SeenCard = Pick<QuestionCard, 'task' | 'step' | 'hash' | 'since'>;
