// Only compiled: the models that Cadre gives to other code.
import { embed, generateText } from 'ai';
import type { AgentContext } from 'cadre';
import { ScriptedModel } from 'cadre/testing';

declare const context: AgentContext;
await generateText({ model: context.model(), prompt: 'Hello' });
await generateText({ model: ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hello'), prompt: 'Hello' });
await embed({ model: context.embeddingModel('openai/text-embedding-3-small'), value: 'Hello' });
