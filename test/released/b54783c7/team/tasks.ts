import { type RunContext, defineTask } from 'cadre';
import { z } from 'zod';
import * as agents from './agents';
import { cashier, deputy, desk, foreman, manager, porter, scout } from './knowledge-agents';
import { input } from './parts';

function defineGuestTask(name: string, run: (guest: string, context: RunContext) => Promise<unknown>) {
  return defineTask({
    name,
    description: 'Serves a guest',
    input,
    run: ({ guest }, context) => run(guest, context),
  });
}

/** The script selects the clerk's calls by these names. */
const CLERK_TASKS = ['failed', 'thrown', 'refused', 'repeated', 'parallel', 'dropped', 'tainted'];

const row = defineGuestTask('row', (guest, { call }) => call(deputy, { guest, read: [] }));

export const tasks = [
  ...CLERK_TASKS.map((name) =>
    defineGuestTask(name, (guest, { call }) => call(agents.clerk, `guest:${guest}`)),
  ),
  defineGuestTask('rejected', (guest, { call }) => call(agents.inspector, `guest:${guest}`)),
  defineGuestTask('returned', (guest, { call }) => call(agents.host, `guest:${guest}`)),
  defineGuestTask('repaired', (guest, { call }) => call(agents.auditor, `guest:${guest}`)),
  defineGuestTask('picture', (guest, { call }) => call(agents.librarian, `guest:${guest}`)),
  defineGuestTask('survey', (guest, { call }) => call(agents.surveyor, { guest })),
  defineGuestTask('large', (guest, { call }) => call(agents.stranger, { guest, words: 10_000 })),
  defineGuestTask('relayed', async (guest, { call }) =>
    call(agents.clerk, await call(agents.stranger, { guest, words: 1 })),
  ),
  defineGuestTask('board', async (guest, { call }) => {
    await call(agents.poster, 'The lift is broken');
    await call(agents.poster, 'A rumour about the pool').catch(() => undefined);
    return call(agents.reader, `guest:${guest}`);
  }),
  defineGuestTask('vote', (guest, { call }) =>
    call([agents.optimist, agents.pessimist], `guest:${guest}`, { choices: ['admit', 'refuse'] }),
  ),
  defineGuestTask('stay', async (guest, { ask, call, receive }) => {
    await call(scout, { guest });
    const room = await receive('room', { schema: z.string() });
    const { answer } = await ask('Is the room ready?');
    await call(scout, { guest });
    return { room, answer };
  }),

  defineGuestTask('code', (guest, { call }) => call(foreman, { guest })),
  defineGuestTask('model', (guest, { call }) => call(manager, `guest:${guest}`)),
  defineGuestTask('handoff', (guest, { call }) => call(desk, `guest:${guest}`)),
  defineGuestTask('once', (guest, { call }) => call(cashier, { guest })),
  defineGuestTask('tenant', (guest, { call }) => call(porter, { guest, read: [] })),
  defineGuestTask('resumed', async (guest, { call }) => {
    await call(scout, { guest });
    return call(foreman, { guest });
  }),
  // The list of these steps' changes is too long for a history.
  defineGuestTask('many', async (guest, { call }) => {
    for (let visit = 0; visit < 30; visit += 1) await call(scout, { guest });
    return call(deputy, { guest, read: [] });
  }),
  row,
  defineGuestTask('map', async (guest, { call, map }) => {
    await call(scout, { guest });
    const rows = ['map-1', 'map-2-hangs', 'map-3'].map((name) => ({ guest: name }));
    const { completed, failed } = await map(row, rows, { atOnce: 1 });
    return { completed, failed };
  }),
];
