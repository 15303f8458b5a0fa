import type { ModelMessage, ToolResultPart } from 'ai';
import type { MessagePart } from '../../core/thread/message';
import type { ChatMessage } from '../../core/thread/records';

/**
 * Returns the parts before the final answer: tool calls with their results and text, and answers that one of the
 * texts `said` has followed. Answers that were sent back to the model are left out.
 */
export function earlierParts(chat: readonly ChatMessage[], said: readonly string[]): MessagePart[] {
  const messages = chat as readonly ModelMessage[];
  return messages.flatMap(({ role, content }, index) => {
    if (role !== 'assistant' || typeof content === 'string') return [];
    const next = messages[index + 1];
    const reply = next?.role === 'user' && typeof next.content === 'string' ? next.content : '';
    const isSteered = said.some((text) => `${reply}\n\n`.startsWith(`${text}\n\n`));
    if (!isSteered && !content.some(({ type }) => type === 'tool-call')) return [];
    const results = [...content, ...(next?.role === 'tool' ? next.content : [])].filter(
      (part) => part.type === 'tool-result',
    );
    return content.flatMap((part): MessagePart[] => {
      if (part.type === 'text') return part.text === '' ? [] : [{ type: 'text', text: part.text }];
      if (part.type !== 'tool-call') return [];
      const { toolCallId, toolName: tool, input } = part;
      const result = results.find((one) => one.toolCallId === toolCallId);
      return [{ type: 'tool', toolCallId, tool, input, ...(result && outcomeOf(result.output)) }];
    });
  });
}

function outcomeOf(output: ToolResultPart['output']): { output: unknown } | { error: string } {
  if (output.type === 'execution-denied') return { error: output.reason ?? 'The call was refused' };
  if (output.type === 'error-text') return { error: withoutMarks(output.value) };
  if (output.type === 'error-json') return { error: JSON.stringify(output.value) };
  return { output: output.type === 'text' ? parsed(withoutMarks(output.value)) : output.value };
}

function withoutMarks(text: string): string {
  return /^<untrusted id="(\w+)" from="[^"]*">\n(.*)\n<\/untrusted id="\1">$/s.exec(text)?.[2] ?? text;
}

/** Models get objects and lists as JSON text. */
function parsed(text: string): unknown {
  try {
    return /^[[{]/.test(text) ? JSON.parse(text) : text;
  } catch {
    return text;
  }
}
