import { openai } from '@ai-sdk/openai';
import { type UIMessageStreamWriter, streamText, tool } from 'ai';
import { z } from 'zod';
import { lastOrder, saveLetter } from '@/lib/db';

export const findOrder = (user: string, writer: UIMessageStreamWriter) =>
  tool({
    description: 'Finds the last order of the customer',
    inputSchema: z.object({}),
    async execute() {
      const order = await lastOrder(user);
      writer.write({ type: 'data-order', data: order });
      return order;
    },
  });

export const draftLetter = (user: string, model: string, writer: UIMessageStreamWriter) =>
  tool({
    description: 'Saves the draft of a letter of complaint',
    inputSchema: z.object({}),
    async execute() {
      const letter = streamText({ model: openai(model), prompt: 'Write a complaint.' });
      for await (const data of letter.textStream)
        writer.write({ type: 'data-letter', data, transient: true });
      await saveLetter(user, await letter.text);
      return 'Saved.';
    },
  });

export const locate = tool({
  description: 'Asks the browser for the city of the customer',
  inputSchema: z.object({}),
  outputSchema: z.object({ city: z.string() }),
});
