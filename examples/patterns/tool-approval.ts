// A model refunds orders. A person approves each refund of more than 50 dollars.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

/** Replaces a payment service: the refunded dollars by idempotency key. */
export const refunds = new Map<string, number>();

const clerk = modelAgent({
  name: 'clerk',
  description: 'Handles complaints',
  input: z.object({ customer: z.string(), text: z.string() }),
  instructions: ({ customer }) => `Refund justified complaints. Then write an answer to ${customer}.`,
  prompt: ({ text }) => text,
  tools: {
    refund: {
      description: 'Refunds an order',
      input: z.object({ order: z.string(), dollars: z.number().positive() }),
      approval: ({ dollars }) => dollars > 50,
      run({ dollars }, { idempotencyKey }) {
        refunds.set(idempotencyKey, dollars);
        return 'refunded';
      },
    },
  },
});

export const complaint = defineTask({
  name: 'complaint',
  description: 'Answers a complaint',
  input: clerk.input,
  run: (input, { call }) => call(clerk, input),
});

export default defineTeam({ agents: [clerk], tasks: [complaint] });
