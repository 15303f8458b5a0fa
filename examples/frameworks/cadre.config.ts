import { defineTask, defineTeam, step } from 'cadre';
import { mastraClerk } from './mastra-agent';
import { openaiClerk } from './openai-agent';
import { request } from './shop';

export default defineTeam({
  agents: [openaiClerk, mastraClerk],
  tasks: [
    defineTask({
      name: 'openai',
      description: 'Ships orders with the OpenAI Agents SDK',
      input: request,
      plan: (input) => step(openaiClerk, input),
    }),
    defineTask({
      name: 'mastra',
      description: 'Ships orders with Mastra',
      input: request,
      plan: (input) => step(mastraClerk, input),
    }),
  ],
});
