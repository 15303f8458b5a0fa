import { defineTask } from 'cadre';
import { z } from 'zod';
import { book, charge, clerk, desk, porter } from './agents';

const input = z.object({ guest: z.string() });

export const complain = defineTask({
  name: 'complain',
  description: 'Passes a guest to the clerk',
  input,
  run: ({ guest }, { call }) => call(clerk, `guest:${guest}`),
});

export const ring = defineTask({
  name: 'ring',
  description: 'Passes a guest to the desk',
  input,
  run: ({ guest }, { call }) => call(desk, `guest:${guest}`),
});

export const leave = defineTask({
  name: 'leave',
  description: 'Passes a guest to the porter',
  input,
  run: ({ guest }, { call }) => call(porter, `guest:${guest}`),
});

export const stay = defineTask({
  name: 'stay',
  description: 'Books a room, and charges the guest',
  input,
  async run({ guest }, { call }) {
    await call(book, { guest });
    return call(charge, { guest });
  },
});
