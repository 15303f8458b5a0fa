// A writer tries again until a critic accepts the text, at most three times.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const writer = modelAgent({
  name: 'writer',
  description: 'Writes a slogan',
  instructions: 'Write a slogan. Follow the feedback on rejected drafts.',
});

const critic = modelAgent({
  name: 'critic',
  description: 'Judges a slogan',
  instructions: 'Accept the slogan only if it is short and specific.',
  output: z.object({ ok: z.boolean(), feedback: z.string() }),
});

export const slogan = defineTask({
  name: 'slogan',
  description: 'Writes a slogan for a product',
  input: z.object({ product: z.string() }),
  async run({ product }, { call }) {
    const rejected: { draft: string; feedback: string }[] = [];
    while (rejected.length < 3) {
      const draft = await call(writer, { product, rejected });
      const { ok, feedback } = await call(critic, draft);
      if (ok) return draft;
      rejected.push({ draft, feedback });
    }
    throw new Error('The critic rejected three drafts');
  },
});

export default defineTeam({ agents: [writer, critic], tasks: [slogan] });
