/** The hooks of a configuration, and their arguments. */
import type { QuestionCard } from '../../core/cards/card';
import type { ScopeFields } from '../../core/task/task-scope';
import type { Resolution } from '../../core/saga/compensation-stack';
import type { EndedAnswer } from '../../core/thread/ended-answer';
import type { TaskWarning } from '../../core/task/task-warning';

/** Hooks run as activities with retries. A task never waits for them, and their failure never fails it. */
export interface Hooks {
  /** Called when a task starts to wait for a person: for a question, an approval or a parked step. */
  readonly onQuestion?: (event: QuestionEvent) => unknown;
  /** Called when a task or a batch has ended. It is not called for the rows of a batch. */
  readonly onEnd?: (event: EndEvent) => unknown;
  /** Called with the messages of a chat's turn after they are stored, however the turn has ended. */
  readonly onTurnEnd?: {
    // The parameter of a method is bivariant, so a hook can name its own type of messages.
    // `Readonly` makes the compiler compare the fields, and not the type arguments, whose roles differ.
    hook(event: Readonly<TurnEndEvent>): unknown;
  }['hook'];
}

export interface HookEvent extends ScopeFields {
  /** Id of the task or batch. */
  readonly task: string;
  /** Id of the thread, if the task is a turn. */
  readonly thread?: string;
  /** The same in each attempt of this call. Pass it to the service that you notify. */
  readonly idempotencyKey: string;
}

/** The argument of `onQuestion`. */
export interface QuestionEvent extends HookEvent {
  readonly step: string;
  readonly agent: string;
  readonly question: HookQuestion;
  /** The description for the person who decides. Its `link` opens it in a mounted inbox. */
  readonly card: QuestionCard;
}

export type HookQuestion =
  /** A question of an agent, or the approval of a tool call. Pass `hash` to `task.answer`. */
  | {
      readonly kind: 'question';
      readonly text: string;
      readonly hash: string;
      /** Allowed answers. Absent if any text is allowed. */
      readonly options?: readonly string[];
      readonly about?: unknown;
      /** People who may answer. Absent if anyone may. */
      readonly from?: readonly string[];
      /** Deadline for the answer in ms since 1970. */
      readonly until?: number;
    }
  /** The approval of a step. `text` is its instruction, and `about` is its input. */
  | {
      readonly kind: 'approval';
      readonly text: string;
      readonly hash: string;
      readonly options: readonly string[];
      readonly about: unknown;
    }
  /** A step or its compensation has run out of attempts, or an undo is late. `text` is the failure. Call `task.resolve` with one of `options`. */
  | {
      readonly kind: 'parked';
      readonly text: string;
      readonly options: readonly Resolution[];
      readonly undoing: boolean;
    };

/** The argument of `onEnd`. */
export interface EndEvent extends HookEvent {
  /** True for a batch. Its result has the numbers of `completed` and `failed` rows, and of rows with `warnings`. */
  readonly batch: boolean;
  readonly outcome: EndOutcome;
}

/** The argument of `onTurnEnd`. `Message` is the `UIMessage` type of your page, and is not checked at run time. */
export interface TurnEndEvent<
  Message = {
    readonly id: string;
    readonly role: 'user' | 'assistant';
    readonly parts: readonly { readonly type: string; readonly [field: string]: unknown }[];
    readonly metadata?: unknown;
  },
> extends HookEvent {
  readonly thread: string;
  /**
   * Position of the turn in its thread, from 1. Replaced and imported turns count too. Calls can arrive in any order, so
   * let the higher number win.
   */
  readonly number: number;
  readonly status: 'completed' | 'failed' | 'cancelled';
  /**
   * Doubts about the work of a completed turn. Absent after a clean run. They can name hidden tools, so a page does not get
   * them. To show them, return `answer.warnings` from `messageMetadata`. A spread of `answer` leaves them out.
   */
  readonly warnings?: readonly TaskWarning[];
  /**
   * The turn's `UIMessage`s, including texts from `turn.say`. The answer is the last one. The turn of a job's notice has no
   * message of the user.
   *
   * A worker does not know your handler, so errors have the general text, and the answer has only Cadre's metadata.
   * Attachments are `file` parts with links if a handler with `files` has received them, and otherwise `data-file` parts.
   */
  readonly messages: readonly (Message & { readonly role: 'user' | 'assistant' })[];
  /** Pass it to your handler's `messageMetadata` function to get the metadata that the page has. Cadre always sets it. */
  readonly answer?: EndedAnswer;
  /** Ids of the messages that an edit or a regeneration has replaced. `messages` may use some again, so apply this first. */
  readonly replaced: readonly string[];
  /** The tokens of all model calls in the turn, including those of delegates. */
  readonly usage: {
    readonly inputTokens: number;
    readonly outputTokens: number;
    readonly totalTokens: number;
  };
}

export type EndOutcome =
  | {
      readonly kind: 'completed';
      readonly result: unknown;
      /** Doubts about the work of a task. Absent after a clean run, and for a batch. */
      readonly warnings?: readonly TaskWarning[];
    }
  | { readonly kind: 'failed'; readonly failure: { readonly type: string; readonly message: string } }
  | { readonly kind: 'cancelled' };
