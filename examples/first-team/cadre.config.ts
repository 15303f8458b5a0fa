import { defineTask, defineTeam } from 'cadre';
import { z } from 'zod';
import { researcher, writer } from './agents';

export const article = defineTask({
  name: 'article',
  description: 'Writes an article about a topic',
  input: z.object({ topic: z.string(), title: z.string().default('Did you know') }),
  async run({ topic, title }, { call }) {
    const { facts } = await call(researcher, { topic });
    return call(writer, { title, facts });
  },
});

export default defineTeam({
  cadre: 'press',
  agents: [researcher, writer],
  tasks: [article],
});
