import { openai } from '@ai-sdk/openai';
import * as ai from 'ai';
import { after } from 'next/server';
import * as db from '@/lib/db';
import { checkLimits } from '@/lib/limits';
import type { ShopMessage } from '@/lib/message';
import { pickModel } from '@/lib/models';
import { signedIn } from '@/lib/session';
import { draftLetter, findOrder, locate } from '@/lib/tools';

export async function POST(request: Request) {
  const { id, messages, ...body } = await request.json();
  const [user, row] = await Promise.all([signedIn(), db.findChat(id)]);
  if (user === undefined || (row && row.user !== user)) return new Response(null, { status: 403 });
  const message = messages.at(-1);
  if (message.role === 'user') {
    const refusal = await checkLimits(user, message);
    if (refusal) return refusal;
    if (!row) await db.createChat(id, user);
    if (!row) after(() => db.nameChat(id, message));
    await db.deleteMessagesAfter(id, message.id); // for an edit
    await db.saveMessages(id, [message]);
  }
  const model = pickModel(body.model);
  const stream = ai.createUIMessageStream<ShopMessage>({
    originalMessages: messages,
    generateId: () => crypto.randomUUID(),
    async execute({ writer }) {
      const result = ai.streamText({
        model: openai(model),
        instructions: 'Help the customer with their order.',
        messages: await ai.convertToModelMessages(messages),
        tools: { findOrder: findOrder(user, writer), locate, draftLetter: draftLetter(user, model, writer) },
        stopWhen: ai.isStepCount(5),
      });
      writer.merge(ai.toUIMessageStream({ stream: result.stream }));
    },
    onEnd: ({ responseMessage }) => db.saveMessages(id, [responseMessage]),
  });
  return ai.createUIMessageStreamResponse({ stream });
}

export async function DELETE(request: Request) {
  const row = await db.findChat(new URL(request.url).searchParams.get('id') ?? '');
  if (!row || row.user !== (await signedIn())) return new Response(null, { status: 403 });
  await db.deleteChat(row.id);
  return new Response(null, { status: 204 });
}
