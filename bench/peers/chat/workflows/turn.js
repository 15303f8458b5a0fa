/** A turn on Vercel Workflow, as a single-turn workflow with `WorkflowAgent`. */
import { WorkflowAgent } from '@ai-sdk/workflow';
import { getWritable } from 'workflow';
import { z } from 'zod';
import { INSTRUCTIONS, lookUp } from '../../../chat/work.js';
import { saveMessages } from '../messages.js';
import { LocalModel } from './local-model.js';

async function lookUpOrder(input) {
  'use step';
  return lookUp(input);
}

async function saveAnswer(chat, id, messages) {
  'use step';
  await saveMessages(chat, id, messages);
}

export async function turn(chat, id, history) {
  'use workflow';
  const order = {
    description: 'Looks up an order',
    inputSchema: z.object({ order: z.string() }),
    // The tool gets only its input, so that its step stores no copy of the chat.
    execute: (input) => lookUpOrder(input),
  };
  const agent = new WorkflowAgent({ model: new LocalModel(), instructions: INSTRUCTIONS, tools: { order } });
  const { messages } = await agent.stream({ messages: history, writable: getWritable() });
  await saveAnswer(chat, id, messages.slice(messages.findLastIndex(({ role }) => role === 'user') + 1));
}
