/**
 * Supports tools that the provider runs, such as its web search. Their calls and results are part of the model's
 * answer. Anthropic may end an answer before these tools have finished, and continues when it gets that answer
 * back with the same tools and without a new user message.
 */
import type { ModelMessage, StepResult, ToolSet } from 'ai';
import { valueAt } from '../../core/json';
import type { LoopState } from '../../storage/transcript/entries';

type Step = StepResult<ToolSet>;
export type ProviderApproval = Extract<Step['content'][number], { type: 'tool-approval-request' }>;

/** Returns the requests for calls that the provider runs only after an approval. */
export function listApprovals({ content }: Step): ProviderApproval[] {
  return content
    .filter((part) => part.type === 'tool-approval-request')
    .filter(({ toolCall }) => toolCall.providerExecuted);
}

/** Returns true if the provider has paused its turn. */
export function isPaused({ rawFinishReason }: Pick<Step, 'rawFinishReason'>): boolean {
  return rawFinishReason === 'pause_turn';
}

/** Returns undefined unless the provider continues its own tools in the next request. They may run in a container. */
export function readUnfinished(step: Step): LoopState['unfinished'] {
  const ended = step.content.flatMap((part) =>
    part.type === 'tool-result' || part.type === 'tool-error' ? [part.toolCallId] : [],
  );
  const isOpen = step.toolCalls.some((call) => call.providerExecuted && !ended.includes(call.toolCallId));
  if (!isOpen && !isPaused(step)) return undefined;
  const container = valueAt(step.providerMetadata, ['anthropic', 'container', 'id']);
  return typeof container === 'string' ? { container } : {};
}

/** Removes the calls of the provider's tools that have no result. The provider refuses a new turn after them. */
export function withoutOpenCalls(messages: readonly ModelMessage[]): ModelMessage[] {
  const ended = messages.flatMap(({ content }) =>
    typeof content === 'string'
      ? []
      : content.flatMap((part) => (part.type === 'tool-result' ? [part.toolCallId] : [])),
  );
  return messages.map((message) => {
    if (message.role !== 'assistant' || typeof message.content === 'string') return message;
    const content = message.content.filter((part) =>
      part.type === 'tool-approval-request' || (part.type === 'tool-call' && part.providerExecuted)
        ? ended.includes(part.toolCallId)
        : true,
    );
    return { ...message, content };
  });
}

/** Returns the calls of tools that the provider does not run. */
export function ownCalls({ toolCalls }: Pick<Step, 'toolCalls'>): Step['toolCalls'] {
  return toolCalls.filter(({ providerExecuted }) => providerExecuted !== true);
}

/** Returns the names of the tools that the provider runs. */
export function providerToolNames(tools: ToolSet = {}): string[] {
  return Object.entries(tools).flatMap(([name, { type, execute }]) =>
    type === 'provider' && execute === undefined ? [name] : [],
  );
}

/** Returns the text of the last answer in `messages`, with that of the paused answers that it continues. */
export function wholeText(messages: readonly ModelMessage[]): string {
  const first = messages.findLastIndex(({ role }) => role !== 'assistant') + 1;
  return messages
    .slice(first)
    .flatMap(({ content }) =>
      typeof content === 'string' ? content : content.map((part) => (part.type === 'text' ? part.text : '')),
    )
    .join('');
}
