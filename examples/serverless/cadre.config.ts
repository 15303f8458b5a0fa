import { defineAgent, defineTask, defineTeam, step } from 'cadre';
import { z } from 'zod';

const clerk = defineAgent({
  name: 'clerk',
  description: 'Looks up the price of an order',
  input: z.object({ order: z.string() }),
  output: z.object({ price: z.number() }),
  act: () => ({ price: 45 }),
});

const cashier = defineAgent({
  name: 'cashier',
  description: 'Refunds an order if a person agrees',
  input: z.object({ order: z.string(), price: z.number() }),
  output: z.object({ refunded: z.number() }),
  async act({ order, price }, { ask, once }) {
    const question = `Refund $${price} for order ${order}?`;
    const { answer } = await ask({ name: 'agree', question, options: ['yes', 'no'] });
    if (answer === 'no') return { refunded: 0 };
    // Call your payment provider here. After a crash, `once` returns the recorded result.
    return once('refund', () => Promise.resolve({ refunded: price }));
  },
});

const refund = defineTask({
  name: 'refund',
  description: 'Refunds an order',
  input: z.object({ order: z.string() }),
  plan({ order }) {
    const found = step(clerk, { order });
    return step(cashier, { order, price: found.output.price });
  },
});

export default defineTeam({
  cadre: 'refunds',
  agents: [clerk, cashier],
  tasks: [refund],
});
