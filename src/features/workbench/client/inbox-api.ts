/** The functions of the Waiting page. The workbench and a mounted inbox both serve them. */
import type { WaitingCursor } from '../../../client/task/list-waiting';
import type { QuestionCard, SeenCard } from '../../../core/cards/card';

export interface InboxApi {
  /** The cards of one page of waiting tasks. */
  inbox(request: { readonly cursor?: WaitingCursor }): Promise<InboxPage>;
  /** The cards of one task. */
  cards(request: CardsRequest): Promise<TaskCards>;
  answer(request: AnswerRequest): Promise<void>;
}

export interface InboxPage {
  /** The longest wait comes first. */
  readonly cards: readonly QuestionCard[];
  /** Present if further tasks may wait. */
  readonly next?: WaitingCursor;
  /** Number of the page's tasks that cannot be decoded. */
  readonly unreadable: number;
}

export interface CardsRequest {
  readonly id: string;
  /** Default: all steps. */
  readonly step?: string;
  /** Present if only the question with this hash counts. */
  readonly hash?: string;
}

export interface TaskCards {
  readonly cards: readonly QuestionCard[];
  /** Present if the requested step has no such question: the reason, such as who has answered. */
  readonly closed?: string;
}

export interface AnswerRequest extends SeenCard {
  readonly answer: string;
  readonly note: string;
  /** A mounted inbox ignores this name. */
  readonly by: string;
}
