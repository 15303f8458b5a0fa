/** A turn on Vercel Workflow, as a single-turn workflow with `DurableAgent`. */
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { DurableAgent } from '@workflow/ai/agent';
import { getWritable } from 'workflow';
import { z } from 'zod';
import { INSTRUCTIONS, lookUp } from '../../../chat/work.js';
import { saveMessages } from '../messages.js';

async function createModel() {
  'use step';
  return createOpenAICompatible({ name: 'local', baseURL: process.env.MODEL_URL })('chat');
}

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
  const agent = new DurableAgent({ model: createModel, instructions: INSTRUCTIONS, tools: { order } });
  const { messages } = await agent.stream({ messages: history, writable: getWritable() });
  await saveAnswer(chat, id, messages.slice(messages.findLastIndex(({ role }) => role === 'user') + 1));
}
