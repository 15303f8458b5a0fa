// The tools and schemas that both agents share.
import { appendFile } from 'node:fs/promises';
import type { AgentContext } from 'cadre';
import { z } from 'zod';

export const INSTRUCTIONS = 'Ship each order that the user names, then confirm in one sentence.';
export const request = z.object({ request: z.string() });
export const shipment = z.object({ order: z.string() });

/** Returns the function that ships an order. The file `shipments.txt` replaces a warehouse. */
export function shipper(context: AgentContext): (input: z.infer<typeof shipment>) => Promise<string> {
  return context.tool('ship', ({ order }: z.infer<typeof shipment>, { once }) =>
    once('ship', async () => {
      await appendFile('shipments.txt', `${order}\n`);
      return `Order ${order} has shipped`;
    }),
  );
}
