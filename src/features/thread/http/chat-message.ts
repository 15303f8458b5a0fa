/** Converts the messages of a thread to the AI SDK's UI messages. */
import type { InferUIMessageChunk, UIMessage } from 'ai';
import type { MessagePart, ThreadMessage } from '../../../core/thread/message';

export interface ChatMetadata {
  /**
   * State of the answer. `waiting`: it needs an approval. `outdated`: the browser shows parts that no longer
   * count, so call `resumeStream()`.
   */
  readonly status: 'running' | 'waiting' | 'outdated' | 'completed' | 'failed' | 'cancelled';
}

/** A message for `useChat`. Answers have metadata. In the history, a file is a part of type `data-file`. */
export type ChatMessage = UIMessage<ChatMetadata, { file: { name: string; mediaType: string } }>;

export type ChatChunk = InferUIMessageChunk<ChatMessage>;

/** Replaces the error of a tool, which is written for the model and may contain internals. */
export const TOOL_FAILED = 'The tool failed.';

/** Returns true if the error of a tool call is a person's refusal. */
export function isDenial(error: string): boolean {
  return error.includes('A person refused this call of the tool');
}

export function statusOf({ failure }: ThreadMessage): ChatMetadata['status'] {
  if (failure === undefined) return 'completed';
  return failure.type === 'Cancelled' ? 'cancelled' : 'failed';
}

export function toChatMessage(message: ThreadMessage): ChatMessage {
  const { id, role } = message;
  const parts = message.parts.map(toChatPart);
  return role === 'user' ? { id, role, parts } : { id, role, parts, metadata: { status: statusOf(message) } };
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
    : { ...call, state: 'output-error', errorText: TOOL_FAILED };
}
