import { type UIMessageStreamWriter, tool } from 'ai';
import { z } from 'zod';
import { lastOrder } from '@/lib/db';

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

export const locate = tool({
  description: 'Asks the browser for the city of the customer',
  inputSchema: z.object({}),
  outputSchema: z.object({ city: z.string() }),
});
