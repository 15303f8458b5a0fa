// A step sees what the steps before it have learned. Steps that run together do not see each other.
import { defineAgent, defineTask, defineTeam } from 'cadre';
import { z } from 'zod';

const input = z.object({ url: z.string() });

const reader = defineAgent({
  name: 'reader',
  description: 'Notes a source',
  input,
  output: z.string(),
  async act({ url }, { knowledge }) {
    const sources = knowledge.set('sources');
    if (await sources.has(url)) return 'known';
    sources.add(url);
    return 'new';
  },
});

const visit = defineTask({
  name: 'visit',
  description: 'Gives one source to three readers',
  input,
  async run(source, { call }) {
    const together = await Promise.all([call(reader, source), call(reader, source)]);
    const later = await call(reader, source);
    return `together: ${together.join(', ')}; later: ${later}`;
  },
});

export default defineTeam({ agents: [reader], tasks: [visit] });
