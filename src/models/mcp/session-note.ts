/** Tells a model that the state of its MCP session is not the one that it may expect. */
import type { ModelMessage } from 'ai';
import type { McpConnection } from './mcp-connection';

/** Returns the id of the latest call of one of `tools` that has returned a result. */
export function findLastCall(
  messages: readonly ModelMessage[],
  tools: readonly string[],
): string | undefined {
  const parts = messages.flatMap((message) => (message.role === 'tool' ? message.content : []));
  return parts
    .filter((part) => part.type === 'tool-result')
    .findLast(({ toolName, output }) => tools.includes(toolName) && ['text', 'content'].includes(output.type))
    ?.toolCallId;
}

/**
 * Notes that the call `toolCallId` is sent on `connection`. Returns a line for the model if the session is new, or if
 * the model's `lastCall` ran in another one, as on another worker.
 */
export function enterSession(
  server: string,
  { hasSession, toolCalls }: McpConnection,
  toolCallId: string,
  lastCall: string | undefined,
): string | undefined {
  if (!hasSession) return undefined;
  const isNew = toolCalls.size === 0;
  const isOther = lastCall !== undefined && !toolCalls.has(lastCall);
  toolCalls.add(toolCallId);
  if (lastCall !== undefined) toolCalls.add(lastCall);
  if (isNew)
    return `[This call began a new session of the MCP server ${server}. State from earlier sessions, such as a login or an open page, is not in it.]`;
  if (!isOther) return undefined;
  return `[This call ran in another session of the MCP server ${server} than your last one. Its state, such as a login or an open page, may differ.]`;
}
