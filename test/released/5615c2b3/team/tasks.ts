import { type RunContext, defineTask } from 'cadre';
import { z } from 'zod';
import * as agents from './agents';

function defineGuestTask(name: string, run: (guest: string, context: RunContext) => Promise<unknown>) {
  return defineTask({
    name,
    description: 'Serves a guest',
    input: z.object({ guest: z.string() }),
    run: ({ guest }, context) => run(guest, context),
  });
}

const row = defineGuestTask('row', (guest, { call }) => call(agents.deputy, { guest, read: [] }));

export const tasks = [
  defineGuestTask('code', (guest, { call }) => call(agents.foreman, { guest })),
  defineGuestTask('nested', (guest, { call }) => call(agents.foreman, { guest })),
  defineGuestTask('mixed', (guest, { call }) => call(agents.steward, { guest })),
  defineGuestTask('model', (guest, { call }) => call(agents.manager, `guest:${guest}`)),
  defineGuestTask('once', (guest, { call }) => call(agents.cashier, { guest })),
  row,
  defineGuestTask('map', async (guest, { call, map }) => {
    await call(agents.scout, { guest });
    const rows = ['map-1', 'map-2-hangs', 'map-3'].map((name) => ({ guest: name }));
    const { completed, failed } = await map(row, rows, { atOnce: 1 });
    return { completed, failed };
  }),
  defineGuestTask('handoff', (guest, { call }) => call(agents.desk, `guest:${guest}`)),
  defineGuestTask('replaced', (guest, { call }) => call(agents.waiter, `guest:${guest}`)),
  defineGuestTask('caught', (guest, { call }) =>
    call(agents.cook, `guest:${guest}`).catch(() => call(agents.clerk, `guest:${guest}`)),
  ),
  defineGuestTask('vote', (guest, { call }) =>
    call([agents.optimist, agents.pessimist], { guest }, { choices: ['admit', 'refuse'] }),
  ),
];
