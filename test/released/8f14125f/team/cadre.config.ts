import { type RunContext, defineTask, defineTeam } from 'cadre';
import { input } from '../../b54783c7/team/parts';
import * as agents from './agents';

function defineGuestTask(name: string, run: (guest: string, context: RunContext) => Promise<unknown>) {
  const description = 'Serves a guest';
  return defineTask({ name, description, input, run: ({ guest }, context) => run(guest, context) });
}

const { butler, cashier, clerk, host, maid, patron, steward, teller } = agents;

export default defineTeam({
  cadre: 'hotel',
  agents: Object.values(agents),
  sharedKnowledge: ['rooms'],
  tasks: [
    ...Object.entries({ butler, cashier, clerk, host, maid, patron, steward, teller }).map(([name, agent]) =>
      defineGuestTask(`see-${name}`, (guest, { call }) => call(agent, `guest:${guest}`)),
    ),
    defineGuestTask('see-payer', (guest, { call }) => call(agents.payer, { guest })),
    defineGuestTask('see-foreman', (guest, { call }) => call(agents.foreman, { guest })),
    defineGuestTask('see-booker', async (guest, { call }) => {
      await call(agents.booker, { guest });
      return call(agents.clerk, `guest:${guest}`);
    }),
    defineGuestTask('see-counter', async (guest, { ask, call }) => {
      const first = await call(agents.counter, { guest });
      if (!guest.endsWith('asks')) return first;
      await ask('Again?');
      return call(agents.counter, { guest });
    }),
  ],
});
