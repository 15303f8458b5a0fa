import type { ModelMessage } from 'ai';
import type { ChatMessage } from '../../../core/thread/records';

/**
 * Returns the messages for people, in which a provider's call with an approval looks like a call of the agent's own tool.
 * OpenAI repeats an approved call next to its result, and that copy is left out.
 */
export function joinApprovedCalls(messages: readonly ChatMessage[]): ChatMessage[] {
  let asked: string[] = [];
  return (messages as readonly ModelMessage[]).map((message) => {
    if (message.role !== 'assistant' || typeof message.content === 'string') return message;
    const before = asked;
    asked = message.content.flatMap((part) => (part.type === 'tool-approval-request' ? part.toolCallId : []));
    const content = message.content.flatMap((part): object[] => {
      if (part.type !== 'tool-call' || !part.providerExecuted) return [part];
      if (asked.includes(part.toolCallId)) return [{ ...part, providerExecuted: false }];
      return before.includes(part.toolCallId) ? [] : [part];
    });
    return { ...message, content };
  });
}
