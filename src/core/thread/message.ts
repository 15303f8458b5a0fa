/** The transcript of a thread, as `thread.messages()` returns it. */
import type { FailureInfo } from '../failures';
import type { StoredFile } from '../stored-file';

export interface ThreadMessage {
  /** The id from `send` or `say` for a user's message. The id of the turn for an answer. */
  readonly id: string;
  readonly role: 'user' | 'assistant';
  /** Id of the task that runs the turn. */
  readonly turn: string;
  /** All text of the message. */
  readonly text: string;
  readonly parts: readonly MessagePart[];
  /** The agent that gave the answer. */
  readonly agent?: string;
  /** Present on the answer of a turn that failed or was cancelled. Steps with a compensation were undone. */
  readonly failure?: FailureInfo;
}

export type MessagePart =
  | { readonly type: 'text'; readonly text: string }
  | StoredFile
  | {
      readonly type: 'tool';
      readonly toolCallId: string;
      readonly tool: string;
      readonly input: unknown;
      readonly output?: unknown;
      /** Present if the tool failed or was refused. */
      readonly error?: string;
    };
