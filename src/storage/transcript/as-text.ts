import type { ModelMessage } from 'ai';

/**
 * Returns the conversation of `agent` as text. The next agent may use another provider, and providers refuse
 * foreign reasoning and calls of tools that the request does not define. `namesUser`: true if a person wrote
 * the user messages, as in a thread.
 */
export function asText(agent: string, messages: readonly ModelMessage[], namesUser = false): string {
  return messages.flatMap((message) => paragraphs(agent, message, namesUser)).join('\n\n');
}

function paragraphs(agent: string, { role, content }: ModelMessage, namesUser: boolean): string[] {
  const user = namesUser ? 'The user said:\n' : '';
  const said = (text: string): string[] =>
    text === '' ? [] : [role === 'assistant' ? `${agent} said:\n${text}` : `${user}${text}`];
  if (typeof content === 'string') return said(content);
  return content.flatMap((part) => {
    if (part.type === 'text') return said(part.text);
    if (part.type === 'tool-call') return [`${agent} called ${part.toolName}: ${JSON.stringify(part.input)}`];
    if (part.type !== 'tool-result' || !('value' in part.output)) return [];
    const { value } = part.output;
    const text =
      part.output.type === 'content'
        ? part.output.value.map((one) => (one.type === 'text' ? one.text : `[${one.type}]`)).join('\n')
        : value;
    return [`Result of ${part.toolName}:\n${typeof text === 'string' ? text : JSON.stringify(text)}`];
  });
}
