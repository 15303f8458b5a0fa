import { defineTask, folder, mergeFolders } from 'cadre';
import { z } from 'zod';
import { book, clerk, editor, greeter, lister, phone } from './agents';

const input = z.object({ guest: z.string() });

export const greet = defineTask({
  name: 'greet',
  description: 'Greets a guest',
  input,
  run: ({ guest }, { call }) => call(greeter, `guest:${guest}`),
});

export const greetAll = defineTask({
  name: 'greet-all',
  description: 'Greets guests one after the other',
  input: z.object({ guests: z.array(input) }),
  async run({ guests }, { call, map }) {
    const { rows, completed, failed } = await map(greet, guests, { atOnce: 1 });
    return { completed, failed, outputs: await call(lister, { rows }) };
  },
});

export const complain = defineTask({
  name: 'complain',
  description: 'Passes a guest to the clerk',
  input,
  run: ({ guest }, { call }) => call(clerk, `guest:${guest}`),
});

export const stay = defineTask({
  name: 'stay',
  description: 'Books a room, and waits for the guest',
  input,
  async run({ guest }, { call, receive }) {
    await call(book, { guest });
    await call(greeter, `guest:${guest}`);
    return receive('arrived', { schema: z.number() });
  },
});

export const visit = defineTask({
  name: 'visit',
  description: 'Calls the task stay, and then says goodbye',
  input,
  async run({ guest }, { call }) {
    const room = await call(stay, { guest });
    if (room === 0) throw new Error('There is no room');
    return { room, goodbye: await call(greeter, `guest:${guest}-leaves`) };
  },
});

export const occupy = defineTask({
  name: 'occupy',
  description: 'Gives the suite to one guest at a time',
  input,
  queue: () => 'suite',
  async run({ guest }, { call, receive }) {
    const booking = await call(book, { guest });
    await receive('left');
    return booking;
  },
});

export const ring = defineTask({
  name: 'ring',
  description: 'Calls a guest',
  input,
  run: ({ guest }, { call }) => call(phone, { guest }),
});

export const editMenu = defineTask({
  name: 'edit-menu',
  description: 'Adds the wishes of guests to the menu',
  input: z.object({ guests: z.array(z.string()), menu: folder() }),
  async run({ guests, menu }, { call }) {
    const edits = await Promise.all(guests.map((guest) => call(editor, { guest, menu }, { id: guest })));
    return call(mergeFolders, { base: menu, versions: edits.map(({ workspace }) => workspace) });
  },
});
