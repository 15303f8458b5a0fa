import { openai } from '@ai-sdk/openai';
import * as ai from 'ai';
import { saveChat } from '@/lib/db';
import type { ShopMessage } from '@/lib/message';
import { signedIn } from '@/lib/session';
import { findOrder, locate } from '@/lib/tools';

export async function POST(request: Request) {
  const user = await signedIn();
  if (user === undefined) return new Response(null, { status: 403 });
  const { id, messages } = await request.json();
  const stream = ai.createUIMessageStream<ShopMessage>({
    originalMessages: messages,
    async execute({ writer }) {
      const result = ai.streamText({
        model: openai('gpt-6-luna'),
        instructions: 'Help the customer with their order.',
        messages: await ai.convertToModelMessages(messages),
        tools: { findOrder: findOrder(user, writer), locate },
        stopWhen: ai.isStepCount(5),
      });
      writer.merge(ai.toUIMessageStream({ stream: result.stream }));
    },
    onEnd: (chat) => saveChat(`${user}/${id}`, chat.messages),
  });
  return ai.createUIMessageStreamResponse({ stream });
}
