/** The memory as a part of a model agent: a user's facts in the instructions, and the tools that change them. */
import type { AgentPart } from '../loop/agent-part';
import type { PartSetup } from '../part-setup';
import { hasMiddleware } from '../providers/model-object';
import { MEMORY_TOOLS, describeMemory, makeMemoryTools, openChatMemory } from './user-memory';

/** Throws InputInvalid if the task has no user. */
export async function openMemoryPart<Input, Output>({
  agent: { definition, per },
  context,
  attempt,
  turn,
  tools,
}: PartSetup<Input, Output>): Promise<AgentPart | undefined> {
  if (per === undefined) return undefined;
  const facts = await describeMemory(definition.name, per, context);
  const isChat = turn !== undefined || attempt.remembering?.isConversation === true;
  const chat = isChat && facts ? openChatMemory(definition.name, per, context, facts) : undefined;
  tools.memoryTools = MEMORY_TOOLS;
  return {
    tools: { owner: 'the memory', byName: makeMemoryTools(per, tools, chat) },
    paragraphs: facts ? [facts] : [],
    async adaptRequest({ transcript }, request, models) {
      // Middleware may remove the call that has saved a fact.
      if (chat === undefined || models.some(({ model }) => hasMiddleware(model))) return request;
      return chat.adapt(request, transcript.earlier);
    },
  };
}
