/** The types of the messages that a page gets. */
import type { InferUIMessageChunk, UIMessage } from 'ai';
import type { Notice } from '../../../core/thread/job';

export interface ChatMetadata {
  /**
   * State of the answer. `waiting`: it needs an approval or a tool's output. `outdated`: the browser shows parts that no longer
   * count, so call `resumeStream()`.
   */
  readonly status: 'running' | 'waiting' | 'outdated' | 'completed' | 'failed' | 'cancelled';
  /** Present if the turn completed without a final text: at the agent's `stopWhen`, with a file alone, or with nothing to add. */
  readonly stopReason?: 'stopWhen' | 'file' | 'silence';
  /** Present if the text was cut off at the agent's `maxOutputTokens`. */
  readonly finishReason?: 'length';
  /** Ids of the tool calls whose effects were undone. Their parts keep their outputs. Absent if there are none. */
  readonly undone?: readonly string[];
  /**
   * The reason why a running answer does not continue. Null after a wait has ended.
   * - `operator`: a person other than the user must answer in the inbox.
   * - `provider`: a model's provider or another service has failed, or is at its rate limit.
   * - `breaker`: a circuit breaker refuses calls.
   * - `budget`: other calls have reserved the rest of a budget.
   * - `worker`: no worker can take the turn.
   */
  readonly waitsFor?: 'operator' | 'provider' | 'breaker' | 'budget' | 'worker' | null;
  /** True while `waitsFor` is `operator`. */
  readonly waitsForOperator?: boolean;
  /** Present if the end of a background job has started this answer, and not a message of the user. */
  readonly notice?: Pick<Notice, 'job' | 'name' | 'status'>;
}

type SdkMessage = UIMessage<ChatMetadata, { file: { name: string; mediaType: string } }>;

/** AI SDK 6 lacks these kinds of parts and the fields of a step's start, and a page never gets them. */
type OnlyOfVersion7 = { type: 'custom' | 'reasoning-file' | 'steering-message' | 'step-start' };
type PortablePart =
  OfBothVersions<Exclude<SdkMessage['parts'][number], OnlyOfVersion7>> | { type: 'step-start' };

/** The two versions declare JSON differently, and their type guards need a part that includes those of both. */
type OfBothVersions<Part> = {
  [Key in keyof Part]: Key extends `${string}Metadata`
    ? // oxlint-disable-next-line typescript/no-explicit-any -- see above.
      Record<string, any>
    : Key extends 'approval'
      ? ApprovalOfBoth<Part[Key]>
      : Part[Key];
};

/** With these fields of version 7, `isToolUIPart` of version 6 would drop the states that have an approval. */
type ApprovalOfBoth<Approval> = Approval extends object
  ? Omit<Approval, 'isAutomatic' | 'requestReason'>
  : Approval;

/**
 * A message for `useChat` of AI SDK 6 or 7. Answers have metadata. To type your tools, data parts and metadata, pass
 * your own `UIMessage` type to `chatHandler` instead.
 */
export type ChatMessage = Omit<SdkMessage, 'parts'> & {
  // AI SDK 7 infers the type of `onData` from the original `push`.
  parts: PortablePart[] & Pick<SdkMessage['parts'], 'push'>;
};

export type ChatChunk = InferUIMessageChunk<SdkMessage>;
