/**
 * Supports tools that the provider runs, such as its web search. Their calls and results are part of the model's
 * answer. Anthropic may end an answer before these tools have finished, and continues when it gets that answer
 * back with the same tools and without a new user message.
 */
import type { AssistantContent, ModelMessage, StepResult, ToolResultPart, ToolSet } from 'ai';
import { valueAt } from '../../core/values/json';
import type { LoopState } from '../../storage/transcript/entries';
import type { Conversation } from '../loop/conversation-options';
import { readAnswerText } from '../output/answer-text';

type Step = StepResult<ToolSet>;
type AnswerPart = Exclude<AssistantContent, string>[number];
export type ProviderApproval = Extract<Step['content'][number], { type: 'tool-approval-request' }>;

/** Ids of the providers' tools that only read, such as `openai.file_search` and `anthropic.web_fetch_20250910`. */
const READING_TOOL =
  /[._](?:search|fetch)(?:_|$)|\.(?:url_context|google_maps|vertex_rag_store|view_|advisor_)/;
/** A hosted MCP server chooses the names of its tools. A name with other characters could carry instructions. */
const PLAIN_NAME = /^[\w.-]{1,64}$/;

/** Returns true for a provider's tool that is known only to read. */
export function isReadingTool(tool: ToolSet[string] | undefined): boolean {
  return tool?.type === 'provider' && READING_TOOL.test(tool.id);
}

/** Returns true if a tool of the agent or of its provider may change the outside world. */
export function isWriteTool(
  { rights, settings }: Pick<Conversation<unknown>, 'rights' | 'settings'>,
  name: string,
): boolean {
  return rights(name).effect !== 'read' && !isReadingTool(settings.tools?.[name]);
}

/** Returns the names of the write tools that the provider has run in `messages`, as the model may read them. */
export function listProviderWrites(
  conversation: Pick<Conversation<unknown>, 'rights' | 'settings'>,
  messages: readonly ModelMessage[],
): string[] {
  const names = messages
    .flatMap(listAnswerParts)
    .flatMap((part) => (part.type === 'tool-result' && isSuccess(part) ? [part.toolName] : []))
    .filter((name) => isWriteTool(conversation, name));
  return [...new Set(names.map((name) => (PLAIN_NAME.test(name) ? name : '(unnamed)')))];
}

/** Returns true unless a call was refused or has failed. OpenAI reports the error of a hosted MCP tool inside its result. */
export function isSuccess({ output }: ToolResultPart): boolean {
  if (output.type !== 'json') return output.type === 'text' || output.type === 'content';
  return !(valueAt(output.value, ['serverLabel']) && valueAt(output.value, ['error']));
}

/**
 * Returns an answer up to the last result of a provider's tool, without open calls. The reasoning and the texts before that
 * result stay, because providers refuse one without the other.
 */
export function keepFinishedCalls(answer: readonly ModelMessage[]): ModelMessage[] {
  const all = answer.flatMap(listAnswerParts);
  const ended = all.flatMap((part) => (part.type === 'tool-result' ? [part.toolCallId] : []));
  const finished = all.slice(0, all.findLastIndex(({ type }) => type === 'tool-result') + 1);
  const isKept = (part: AnswerPart): boolean => {
    if (!finished.includes(part)) return false;
    if (part.type === 'text') return part.text.trim() !== '';
    return !('toolCallId' in part) || ended.includes(part.toolCallId);
  };
  return answer.flatMap((message): ModelMessage[] => {
    const content = listAnswerParts(message).filter(isKept);
    return content.length === 0 ? [] : [{ role: 'assistant', content }];
  });
}

function listAnswerParts(message: ModelMessage): AnswerPart[] {
  return message.role === 'assistant' && typeof message.content !== 'string' ? message.content : [];
}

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
    .map(({ content }) => (typeof content === 'string' ? content : readAnswerText(content)))
    .join('');
}
