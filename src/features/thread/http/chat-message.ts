/** The types of the messages that a page gets. */
import type { InferUIMessageChunk, UIMessage } from 'ai';

export interface ChatMetadata {
  /**
   * State of the answer. `waiting`: it needs an approval or a tool's output. `outdated`: the browser shows parts that no longer
   * count, so call `resumeStream()`.
   */
  readonly status: 'running' | 'waiting' | 'outdated' | 'completed' | 'failed' | 'cancelled';
  /** Ids of the tool calls whose effects were undone. Their parts keep their outputs. Absent if there are none. */
  readonly undone?: readonly string[];
}

/** A message for `useChat`. Answers have metadata. In the history, a file is a part of type `data-file`. */
export type ChatMessage = UIMessage<ChatMetadata, { file: { name: string; mediaType: string } }>;

export type ChatChunk = InferUIMessageChunk<ChatMessage>;
