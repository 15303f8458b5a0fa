// Three agents review a claim at the same time, and a fourth decides.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const reviewers = ['coverage', 'price', 'fraud'].map((name) =>
  modelAgent({
    name,
    description: `Reviews a claim for ${name}`,
    instructions: `Review the insurance claim for ${name}.`,
  }),
);

const judge = modelAgent({
  name: 'judge',
  description: 'Decides on a claim',
  instructions: 'Decide on the claim, based on the reviews.',
  output: z.object({ approved: z.boolean() }),
});

export const claim = defineTask({
  name: 'claim',
  description: 'Decides on an insurance claim',
  input: z.object({ text: z.string() }),
  async run({ text }, { call }) {
    const reviews = await Promise.all(reviewers.map((one) => call(one, text)));
    return call(judge, { text, reviews });
  },
});

export default defineTeam({ agents: [...reviewers, judge], tasks: [claim] });
