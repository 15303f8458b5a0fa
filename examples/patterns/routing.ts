// A model classifies a ticket, and code chooses the agent that answers it.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const sorter = modelAgent({
  name: 'sorter',
  description: 'Classifies a ticket',
  instructions: 'Choose the topic of the ticket.',
  output: z.object({ topic: z.enum(['billing', 'shipping']) }),
  trusted: true, // A choice from a list cannot contain instructions.
});

const expert = (name: string) =>
  modelAgent({
    name,
    description: `Answers questions about ${name}`,
    instructions: `Answer the ticket as an expert in ${name}.`,
  });
const experts = { billing: expert('billing'), shipping: expert('shipping') };

export const ticket = defineTask({
  name: 'ticket',
  description: 'Answers a ticket',
  input: z.object({ text: z.string() }),
  async run({ text }, { call }) {
    const { topic } = await call(sorter, text);
    return call(experts[topic], text);
  },
});

export default defineTeam({
  agents: [sorter, ...Object.values(experts)],
  tasks: [ticket],
});
