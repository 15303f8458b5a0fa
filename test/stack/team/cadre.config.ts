/** A team that puts a secret into each kind of data that Cadre stores. */
import { appendFileSync } from 'node:fs';
import { ApplicationFailure, defineAgent, defineTask, defineTeam, modelAgent, step } from 'cadre';
import { z } from 'zod';
import { SECRETS } from './secrets';

const text = z.string();

const clerk = modelAgent({
  name: 'clerk',
  description: 'Books with a tool, then answers',
  model: 'openai/scripted',
  instructions: `Book it. ${SECRETS.instructions}`,
  tools: {
    book: {
      description: 'Books',
      input: z.object({ job: text, note: text }),
      effect: 'write',
      trusted: true,
      run({ job }) {
        appendFileSync('bookings.log', `${job}\n`);
        return SECRETS.toolResult;
      },
    },
  },
});

const asker = defineAgent({
  name: 'asker',
  description: 'Fails once, then asks a person',
  input: text,
  output: text,
  policy: { retry: { initialInterval: 10 } },
  async act(_input, context) {
    let isFirst = false;
    await context.once('charge', async () => ((isFirst = true), SECRETS.effectResult));
    context.checkpoint(SECRETS.checkpoint);
    if (isFirst) throw new Error(SECRETS.retriedError);
    const { answer } = await context.ask({ name: 'city', question: SECRETS.question });
    context.knowledge.set('notes').add(SECRETS.knowledge);
    return answer;
  },
});

const refuser = defineAgent({
  name: 'refuser',
  description: 'Fails, and is undone',
  input: z.unknown(),
  output: text,
  act: () => Promise.reject(ApplicationFailure.nonRetryable(SECRETS.error, 'Refused')),
  compensate: async () => undefined,
});

export default defineTeam({
  cadre: 'planted',
  agents: [clerk, asker, refuser],
  tasks: [
    defineTask({ name: 'book', description: 'Books', input: text, plan: (job) => step(clerk, job) }),
    defineTask({ name: 'ask', description: 'Asks', input: text, plan: (job) => step(asker, job) }),
  ],
});
