// Programs that need the types which 0.3.0 has widened. `npm run typecheck` compiles them.
import type { AgentContext, ModelAgentDefinition } from 'cadre';
import type { ChatAccess, ChatHandlerOptions } from 'cadre/http';
import { z } from 'zod';

export const hideInternalLinks = (context: AgentContext): AgentContext => ({
  ...context,
  stream(part) {
    if (typeof part === 'string' || part.type !== 'source-url') context.stream(part);
    else if (part.url.split('/').every((name) => name !== 'internal')) context.stream(part);
  },
});

export const access: ChatAccess = { thread: 'one', agent: 'desk', undo: 'all' };
export const undoesAll = ({ undo }: ChatAccess): boolean => undo === 'all';

export const tools: ModelAgentDefinition<string, string, Record<string, unknown>>['tools'] = {
  locate: { description: 'Asks the browser for its position', input: z.object({}) },
};

export const readThread = async ({ authorize }: ChatHandlerOptions, request: Request) =>
  (await authorize(request, { chatId: 'one' }))?.thread;
