import { defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';
import { payBack, reverse } from './shop-api';

const support = modelAgent({
  name: 'support',
  description: 'Answers the customers of a shop',
  model: 'openai/gpt-6-luna',
  // You would edit this text. The demo sets a variable instead, so that it can run both versions.
  instructions: process.env['SUPPORT_PROMPT'] ?? 'If an order is late, refund its shipping.',
  tools: {
    refund: {
      description: 'Pays money back to the customer',
      input: z.object({ order: z.number(), dollars: z.number() }),
      trusted: true,
      run: (refund, { idempotencyKey }) => payBack(refund, idempotencyKey),
      compensate: ({ action }) => reverse(action),
    },
  },
});

export default defineTeam({ cadre: 'shop', agents: [support] });
