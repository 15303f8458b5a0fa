/** Converts the messages of a thread to the AI SDK's UI messages. */
import type { InferUIMessageChunk, UIMessage } from 'ai';
import { type MessagePart, type ThreadMessage, UNFINISHED_TOOL } from '../../../core/thread/message';

export interface ChatMetadata {
  /**
   * State of the answer. `waiting`: it needs an approval. `outdated`: the browser shows parts that no longer
   * count, so call `resumeStream()`.
   */
  readonly status: 'running' | 'waiting' | 'outdated' | 'completed' | 'failed' | 'cancelled';
  /** Ids of the tool calls whose effects were undone. Their parts keep their outputs. Absent if there are none. */
  readonly undone?: readonly string[];
}

/** A message for `useChat`. Answers have metadata. In the history, a file is a part of type `data-file`. */
export type ChatMessage = UIMessage<ChatMetadata, { file: { name: string; mediaType: string } }>;

export type ChatChunk = InferUIMessageChunk<ChatMessage>;

/** Replaces the error of a tool, which is written for the model and may contain internals. */
const TOOL_FAILED = 'The tool failed.';

/** Returns true if the error of a tool call is a person's refusal. */
export function isDenial(error: string): boolean {
  return /A person refused this call of the tool|\) failed: A person said no/.test(error);
}

function statusOf({ failure }: ThreadMessage): ChatMetadata['status'] {
  if (failure === undefined) return 'completed';
  return failure.type === 'Cancelled' ? 'cancelled' : 'failed';
}

export function metadataOf(message: ThreadMessage): ChatMetadata {
  const undone = message.parts.flatMap((part) =>
    part.type === 'tool' && part.undone ? [part.toolCallId] : [],
  );
  return { status: statusOf(message), ...(undone.length === 0 ? {} : { undone }) };
}

/** Returns the error of a tool as the browser gets it. */
export function shownError(error: string): string {
  return error === UNFINISHED_TOOL ? error : TOOL_FAILED;
}

export function toChatMessage(message: ThreadMessage): ChatMessage {
  const { id, role } = message;
  const parts = message.parts.map(toChatPart);
  return role === 'user' ? { id, role, parts } : { id, role, parts, metadata: metadataOf(message) };
}

function toChatPart(part: MessagePart): ChatMessage['parts'][number] {
  if (part.type === 'text') return { type: 'text', text: part.text, state: 'done' };
  if (part.type === 'file')
    return { type: 'data-file', data: { name: part.name, mediaType: part.mediaType } };
  const { toolCallId, input, output = null, error } = part;
  const call = { type: `tool-${part.tool}`, toolCallId, input, providerExecuted: true } as const;
  if (error === undefined) return { ...call, state: 'output-available', output };
  return isDenial(error)
    ? { ...call, state: 'output-denied', approval: { id: toolCallId, approved: false } }
    : { ...call, state: 'output-error', errorText: shownError(error) };
}
