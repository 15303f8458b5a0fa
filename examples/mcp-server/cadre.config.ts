// The team whose tasks server.js offers. It calls no model, so it needs no key.
import { defineAgent, defineTask, defineTeam } from 'cadre';
import { z } from 'zod';

const PRICES = { kettle: 30, lamp: 120 };

const input = z.object({ item: z.enum(['kettle', 'lamp']), count: z.int().min(1).max(100) });

const pricer = defineAgent({
  name: 'pricer',
  description: 'Calculates the price of an order',
  input,
  output: z.number(),
  act: ({ item, count }) => PRICES[item] * count,
});

const quote = defineTask({
  name: 'quote',
  description: 'Returns the price of an order in dollars',
  input,
  run: (order, { call }) => call(pricer, order),
});

const restock = defineTask({
  name: 'restock',
  description: 'Asks the user to confirm an order, and waits for its delivery',
  input,
  async run(order, { call, ask, sleep }) {
    const price = await call(pricer, order);
    const question = `Order ${order.count} × ${order.item} for $${price}?`;
    const { answer } = await ask({ name: 'confirm', question, options: ['yes', 'no'] });
    if (answer === 'no') return { delivered: 0 };
    await sleep('10 seconds'); // a real delivery takes days
    return { delivered: order.count };
  },
});

export default defineTeam({ cadre: 'stock', agents: [pricer], tasks: [quote, restock] });
