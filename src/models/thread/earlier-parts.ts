import type { ModelMessage, ToolResultPart } from 'ai';
import type { MessagePart } from '../../core/thread/message';
import type { ChatMessage } from '../../core/thread/records';
import { partsOf } from '../../storage/thread/earlier-turns';
import { parseJson } from '../../core/values/json';
import { withoutMarks } from '../../util/untrusted';
import { LEFT_OUT, SEE_BELOW } from '../pictures/picture-texts';
import { isFromMcp } from '../pictures/result-files';

/**
 * Returns the parts before the final answer: tool calls with their results and text, and answers that one of the
 * texts `said` has followed. Of any other answer, it returns only the calls of the provider's own tools.
 */
export function earlierParts(chat: readonly ChatMessage[], said: readonly string[]): MessagePart[] {
  const messages = joinPaused(chat as readonly ModelMessage[]);
  return messages.flatMap(({ role, content }, index) => {
    if (role !== 'assistant' || typeof content === 'string') return [];
    const next = messages[index + 1];
    const reply = next?.role === 'user' && typeof next.content === 'string' ? next.content : '';
    const isSteered = said.some((text) => `${reply}\n\n`.startsWith(`${text}\n\n`));
    const hasText = isSteered || content.some((part) => part.type === 'tool-call' && !part.providerExecuted);
    // The provider runs its own tools after ours, so their results may be in its next answer.
    const results = messages.slice(index, index + 3).flatMap(resultsIn);
    return content.flatMap((part): MessagePart[] => {
      if (part.type === 'text') return hasText && part.text !== '' ? [{ type: 'text', text: part.text }] : [];
      if (part.type !== 'tool-call') return [];
      const { toolCallId, toolName: tool, input } = part;
      const result = results.find((one) => one.toolCallId === toolCallId);
      return [{ type: 'tool', toolCallId, tool, input, ...(result && outcomeOf(result.output)) }];
    });
  });
}

/** Joins an answer that the provider has paused with the answers that continue it. */
function joinPaused(messages: readonly ModelMessage[]): ModelMessage[] {
  const joined: ModelMessage[] = [];
  for (const message of messages) {
    const last = joined.at(-1);
    if (last?.role !== 'assistant' || message.role !== 'assistant') joined.push(message);
    else joined.splice(-1, 1, { ...last, content: [...partsOf(last), ...partsOf(message)] } as ModelMessage);
  }
  return joined;
}

function resultsIn({ content }: ModelMessage): ToolResultPart[] {
  return typeof content === 'string'
    ? []
    : content.flatMap((part) => (part.type === 'tool-result' ? [part] : []));
}

function outcomeOf(output: ToolResultPart['output']): { output: unknown } | { error: string } {
  if (output.type === 'execution-denied') return { error: output.reason ?? 'The call was refused' };
  if (output.type === 'error-text') return { error: withoutMarks(output.value) };
  if (output.type === 'error-json') return { error: JSON.stringify(output.value) };
  // Only the model gets the pictures of an MCP tool.
  const [first] = output.type === 'content' && output.value.some(isFromMcp) ? output.value : [];
  if (first?.type === 'text') return { output: withoutMarks(first.text).replaceAll(SEE_BELOW, LEFT_OUT) };
  return { output: output.type === 'text' ? parseResult(withoutMarks(output.value)) : output.value };
}

/** Models get objects and lists as JSON text. */
function parseResult(text: string): unknown {
  return /^[[{]/.test(text) ? parseJson(text, text) : text;
}
