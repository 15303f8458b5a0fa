// A task waits for a webhook, and then for two days. The webhook's handler calls
// `client.task(id).send('signed', { by }, { id: eventId })`.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const writer = modelAgent({
  name: 'writer',
  description: 'Writes a welcome letter',
  instructions: 'Welcome the person who signed the contract.',
});

export const onboarding = defineTask({
  name: 'onboarding',
  description: 'Writes a welcome letter two days after a contract is signed',
  input: z.object({ company: z.string() }),
  async run({ company }, { call, receive, sleep }) {
    const { by } = await receive('signed', { schema: z.object({ by: z.string() }), within: '14 days' });
    await sleep('2 days');
    return call(writer, { company, by });
  },
});

export default defineTeam({ agents: [writer], tasks: [onboarding] });
