import { type ModelTool, modelAgent } from 'cadre';
import { z } from 'zod';
import { create, read, remove } from './shop-api';

const order = z.number();

const voucher: ModelTool<{ order: number }> = {
  description: 'Gives the customer a voucher for the next order',
  input: z.object({ order }),
  trusted: true,
  run: (input, { idempotencyKey }) => create('vouchers', idempotencyKey, input),
  compensate: ({ action }) => remove('vouchers', action),
};

/** Returns the support agent. `extra` extends its instructions, and comes with the tool `voucher`. */
function defineSupport(extra?: string) {
  return modelAgent({
    name: 'support',
    description: 'Answers the customers of a shop',
    model: 'openai/gpt-6-luna',
    instructions: () =>
      [
        `Today is ${new Date().toISOString().slice(0, 10)}.`,
        'If an order came late, refund its shipping, and confirm that by mail.',
        extra ?? '',
      ].join('\n'),
    tools: {
      findOrder: {
        description: 'Returns the price and the shipping cost of an order',
        input: z.object({ order }),
        effect: 'read',
        trusted: true,
        run: (input) => read(`orders/${input.order}`),
      },
      trackParcel: {
        description: 'Returns how many days late an order came',
        input: z.object({ order }),
        effect: 'read',
        trusted: true,
        run: (input) => read(`parcels/${input.order}`),
      },
      refund: {
        description: 'Pays money back to the customer',
        input: z.object({ order, dollars: z.number(), date: z.string(), note: z.string() }),
        trusted: true,
        run: (input, { idempotencyKey }) => create('refunds', idempotencyKey, input),
        compensate: ({ action }) => remove('refunds', action),
      },
      // A mail cannot be taken back, so this tool has no `compensate`.
      mail: {
        description: 'Sends a mail to the customer of an order',
        input: z.object({ order, text: z.string() }),
        trusted: true,
        run: (input, { idempotencyKey }) => create('mails', idempotencyKey, input),
      },
      ...(extra !== undefined && { voucher }),
    },
  });
}

const VOUCHERS = 'Add a voucher if it came more than a week late.';

export const VERSIONS = {
  v1: defineSupport(),
  // The model takes "be generous" as permission to refund the whole price.
  v2: defineSupport(`${VOUCHERS} Be generous if it came ten days late.`),
  // The fix keeps the new tool, because the undo needs its `compensate`.
  v3: defineSupport(VOUCHERS),
};
