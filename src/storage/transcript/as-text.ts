/**
 * Renders messages as text with their speakers. The reader may use another provider, and providers refuse foreign
 * reasoning and calls of tools that the request does not define.
 */
import type { ModelMessage, ToolResultPart } from 'ai';
import type { Exchange } from '../../core/thread/records';

export const HANDED_OVER = 'The conversation above has been handed to you. Continue it.';
export const NEXT_CALL = '[The above was an earlier call of you, which has ended. The next call follows.]';
const USER_LABEL = 'The user said:\n';

export interface Speakers {
  /** The author of the answers. */
  readonly agent: string;
  /** True if a person wrote the user messages, as in a thread. */
  readonly namesUser?: boolean;
  /** The agents whose passages are already text within the answers. These keep their labels. */
  readonly others?: readonly string[];
}

export function asText(messages: readonly ModelMessage[], speakers: Speakers): string {
  return listParagraphs(messages, speakers).join('\n\n');
}

export function quoteExchanges(exchanges: readonly Exchange[], namesUser: boolean): string {
  return exchanges
    .flat()
    .flatMap(({ agent, messages }) => listParagraphs(messages as ModelMessage[], { agent, namesUser }))
    .join('\n\n');
}

export function listOtherSpeakers(reader: string | undefined, exchanges: readonly Exchange[]): string[] {
  const agents = exchanges.flat().map(({ agent }) => agent);
  return [...new Set(agents)].filter((agent) => agent !== reader);
}

export function listParagraphs(messages: readonly ModelMessage[], speakers: Speakers): string[] {
  return messages.flatMap(({ role, content }) => {
    if (typeof content === 'string') return labelText(content, role, speakers);
    return content.flatMap((part) => {
      if (part.type === 'text') return labelText(part.text, role, speakers);
      if (part.type === 'tool-call')
        return [`${speakers.agent} called ${part.toolName}: ${JSON.stringify(part.input)}`];
      return part.type === 'tool-result' ? labelResult(part) : [];
    });
  });
}

export function labelSummary(summary: string): string {
  return `Summary of the conversation so far:\n${summary}`;
}

function labelText(text: string, role: string, { agent, namesUser, others = [] }: Speakers): string[] {
  if (text === '') return [];
  if (role === 'assistant') return [hasLabelOf(others, text) ? text.trimEnd() : `${agent} said:\n${text}`];
  const isFromCadre = [HANDED_OVER, labelSummary(''), USER_LABEL].some((start) => text.startsWith(start));
  return [namesUser && !isFromCadre ? USER_LABEL + text : text];
}

function hasLabelOf(agents: readonly string[], text: string): boolean {
  if (agents.length === 0) return false;
  if (/^Result of \S+:\n/.test(text)) return true;
  return agents.some((agent) => text.startsWith(`${agent} said:\n`) || text.startsWith(`${agent} called `));
}

function labelResult({ toolName, output }: ToolResultPart): string[] {
  if (!('value' in output)) return [];
  const text =
    output.type === 'content'
      ? output.value.map((one) => (one.type === 'text' ? one.text : `[${one.type}]`)).join('\n')
      : output.value;
  return [`Result of ${toolName}:\n${typeof text === 'string' ? text : JSON.stringify(text)}`];
}
