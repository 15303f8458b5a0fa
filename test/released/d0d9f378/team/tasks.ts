import { defineTask } from 'cadre';
import { z } from 'zod';
import * as agents from './agents';

const input = z.object({ guest: z.string() });

export const manage = defineTask({
  name: 'manage',
  description: 'Passes a guest to the manager',
  input,
  run: (given, { call }) => call(agents.manager, given),
});

export const talk = defineTask({
  name: 'talk',
  description: 'Passes a guest to an agent that reads text',
  input: input.extend({ agent: z.enum(['concierge', 'desk', 'librarian', 'poet', 'writer']) }),
  // oxlint-disable-next-line import/namespace -- the compiler checks these names.
  run: ({ guest, agent }, { call }) => call(agents[agent], `guest:${guest}`),
});

export const decide = defineTask({
  name: 'decide',
  description: 'Votes on an upgrade, with the default quorum and time limit',
  input,
  run: (given, { call }) => call(agents.voters, given, { id: 'vote', choices: ['upgrade', 'refuse'] }),
});

export const taxi = defineTask({
  name: 'taxi',
  description: 'Books a taxi',
  input,
  run: (given, { call }) => call(agents.north, given),
});

export const dinner = defineTask({
  name: 'dinner',
  description: 'Arranges a dinner',
  input,
  run: (given, { call }) => call(agents.waiter, given),
});

export const tour = defineTask({
  name: 'tour',
  description: 'Books a tour',
  input,
  run: (given, { call }) => call(agents.agency, given),
});

export const appraise = defineTask({
  name: 'appraise',
  description: 'Notes prices of a room in parallel, and can wait before they are saved',
  input: z.object({ room: z.string(), prices: z.array(z.number()), waits: z.boolean() }),
  async run({ room, prices, waits }, { call, receive }) {
    await Promise.all(prices.map((price) => call(agents.appraiser, { room, price })));
    if (waits) await receive('checked');
    return call(agents.auditor, { room });
  },
});

export const greet = defineTask({
  name: 'greet',
  description: 'Greets a guest',
  input,
  run: (given, { call }) => call(agents.greeter, given),
});
