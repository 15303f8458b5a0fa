/** The AI SDK alone. It is not durable: a crash or a reload loses the answer. */
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { isStepCount, streamText } from 'ai';
import { z } from 'zod';
import { serve } from '../../chat/serve.js';
import { INSTRUCTIONS, lookUp } from '../../chat/work.js';
import { loadMessages, saveMessages } from './messages.js';
import { createRoutes } from './routes.js';

const model = createOpenAICompatible({ name: 'local', baseURL: process.env.MODEL_URL })('chat');
const order = {
  description: 'Looks up an order',
  inputSchema: z.object({ order: z.string() }),
  execute: lookUp,
};

async function answer(chat, id) {
  const result = streamText({
    model,
    tools: { order },
    instructions: INSTRUCTIONS,
    messages: await loadMessages(chat),
    stopWhen: isStepCount(5),
    onEnd: ({ responseMessages }) => saveMessages(chat, id, responseMessages),
  });
  return result.toUIMessageStreamResponse();
}

await serve(await createRoutes(answer));
