/**
 * Keeps the results of tools in a request without tools, such as the last call of a loop. Bedrock's Converse API
 * refuses tool calls in such a request, so its package in the AI SDK removes them together with their results.
 */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3FilePart,
  LanguageModelV3Message,
  LanguageModelV3TextPart,
  LanguageModelV3ToolResultPart,
} from '@ai-sdk/provider';

/** Returns `request` with its tool calls and results as text, if the package of `provider` would remove them. */
export function withToolsAsText(
  request: LanguageModelV3CallOptions,
  provider: string,
): LanguageModelV3CallOptions {
  const { tools = [], toolChoice, prompt } = request;
  const hasTools = tools.length > 0 && toolChoice?.type !== 'none';
  if (provider !== 'amazon-bedrock' || hasTools) return request;
  return { ...request, prompt: prompt.map(withoutToolParts) };
}

function withoutToolParts(message: LanguageModelV3Message): LanguageModelV3Message {
  if (message.role === 'tool') {
    const content = message.content.flatMap((part) => (part.type === 'tool-result' ? resultParts(part) : []));
    return { ...message, role: 'user', content };
  }
  if (message.role !== 'assistant') return message;
  const content = message.content.map((part) =>
    part.type === 'tool-call' ? text(`I called ${part.toolName}: ${JSON.stringify(part.input)}`) : part,
  );
  return { ...message, content };
}

function resultParts({
  toolName,
  output,
}: LanguageModelV3ToolResultPart): (LanguageModelV3TextPart | LanguageModelV3FilePart)[] {
  const heading = `${output.type.startsWith('error') ? 'Error' : 'Result'} of ${toolName}:`;
  if (output.type !== 'content') {
    const value =
      output.type === 'execution-denied' ? (output.reason ?? 'The call was refused') : output.value;
    return [text(`${heading}\n${typeof value === 'string' ? value : JSON.stringify(value)}`)];
  }
  const parts = output.value.map((one): LanguageModelV3TextPart | LanguageModelV3FilePart => {
    if (one.type === 'text') return text(one.text);
    return 'data' in one ? { type: 'file', data: one.data, mediaType: one.mediaType } : text(`[${one.type}]`);
  });
  return [text(heading), ...parts];
}

function text(value: string): LanguageModelV3TextPart {
  return { type: 'text', text: value };
}
