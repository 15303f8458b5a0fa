// Programs of 0.2.0 that implement, read or infer Cadre's types. `npm run typecheck` compiles them.
import { type ChatInit, type ChatState, type UIMessage, convertToModelMessages } from 'ai';
import type { AgentContext, ModelAgentDefinition, ToolContext } from 'cadre';
import type { CadreClient, TaskSummary } from 'cadre/client';
import { type ChatAccess, type ChatHandler, type ChatMessage, chatHandler } from 'cadre/http';

const shown: string[] = [];
const chat: ChatHandler = chatHandler({
  authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'desk' }),
});

export interface StoredMessage extends ChatMessage {
  at: number;
}
export const options: ChatInit<ChatMessage> = { onData: (part) => void shown.push(part.data.name) };
export const convert = (
  message: UIMessage<NonNullable<ChatMessage['metadata']>, { file: { name: string; mediaType: string } }>,
): ChatMessage => message;

export async function load(state: ChatState<ChatMessage>): Promise<UIMessage[]> {
  state.messages = await chat.messages({ thread: 'one' });
  await convertToModelMessages(state.messages);
  return state.messages;
}

export async function list(client: CadreClient): Promise<TaskSummary[]> {
  const found = [];
  for await (const task of client.list({ limit: 5 })) found.push(task);
  return found;
}

// The following programs have the changes that docs/upgrading.md asks for.
export const double: Pick<ToolContext, 'stream'> = { stream: (text: string) => void shown.push(text) };
export const mask = (context: AgentContext): AgentContext => ({
  ...context,
  stream: (text: string) => context.stream(text.replace(/\d/g, '*')),
});
export const mayUndo = (access: ChatAccess): boolean => Boolean(access.undo);

type Tools = NonNullable<ModelAgentDefinition<string, string, Record<string, unknown>>['tools']>;
export const runAll = (tools: Tools, context: ToolContext) =>
  Object.values(tools).map((tool) => ('input' in tool ? tool.run?.({}, context) : undefined));
