import { modelAgent } from 'cadre';
import { z } from 'zod';
import { encyclopedia } from './tools';

// Both agents use the model in CADRE_MODEL, such as openai/gpt-6-luna or ollama/llama3.2.

export const researcher = modelAgent({
  name: 'researcher',
  description: 'Collects facts about a topic',
  instructions: 'Look the topic up in the encyclopedia. Return the facts that it has, and no others.',
  input: z.object({ topic: z.string() }),
  output: z.object({ facts: z.array(z.string()) }),
  tools: { encyclopedia },
});

export const writer = modelAgent({
  name: 'writer',
  description: 'Writes a text from facts',
  instructions: 'Write one paragraph with the title and the facts. Add nothing.',
  input: z.object({ title: z.string(), facts: z.array(z.string()) }),
  output: z.object({ text: z.string() }),
});
