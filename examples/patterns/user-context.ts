// A tool reads the signed-in user from the task's context, so the model cannot ask for another user's data.
// client.start('support', { text }, { context: { user: { id: 'ada' } }, tenant: 'acme' })
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

declare module 'cadre' {
  interface TaskContext {
    user: { id: string };
  }
}

/** Replaces a database. */
const ORDERS = [
  { tenant: 'acme', user: 'ada', item: 'kettle' },
  { tenant: 'acme', user: 'bob', item: 'piano' },
  { tenant: 'globex', user: 'ada', item: 'canoe' },
];

const clerk = modelAgent({
  name: 'clerk',
  description: 'Answers questions about orders',
  instructions: "Answer the question about the customer's orders.",
  tools: {
    listOrders: {
      description: 'Lists the orders of the customer',
      input: z.object({}),
      effect: 'read',
      run: (_input, { context, tenant }) =>
        ORDERS.filter((order) => order.tenant === tenant && order.user === context.user.id).map(
          ({ item }) => item,
        ),
    },
  },
});

export const support = defineTask({
  name: 'support',
  description: 'Helps the signed-in customer',
  input: z.object({ text: z.string() }),
  run: ({ text }, { call }) => call(clerk, text),
});

export default defineTeam({
  agents: [clerk],
  tasks: [support],
  tenantBudget: (tenant) => ({ money: tenant === 'trial' ? 0 : 5 }),
});
