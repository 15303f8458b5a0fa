import { defineTask } from 'cadre';
import { z } from 'zod';
import { auditor, book, clerk, concierge, greeter, manager, send } from './agents';

const input = z.object({ guest: z.string() });

export const stay = defineTask({
  name: 'stay',
  description: 'Books a room, waits for the guest and for a person, and sends the voucher',
  input,
  async run({ guest }, { ask, call, now, random, receive, sleep }) {
    // A replay must give the same values, or the input of the call changes.
    const greeting = `At ${now()}, with ticket ${random()}: guest:${guest}`;
    const [{ voucher }] = await Promise.all([call(book, { guest }), call(greeter, greeting)]);
    await sleep(1);
    const room = await receive('arrived', { schema: z.number() });
    if (room === 0) throw new Error('There is no room');
    const { answer } = await ask('Send the voucher?');
    const paid = await receive('paid', { schema: z.string() });
    return { room, answer, paid, sent: await call(send, { guest, voucher }) };
  },
});

export const talk = defineTask({
  name: 'talk',
  description: 'Passes a guest to a model agent',
  input: input.extend({ agent: z.enum(['auditor', 'clerk', 'concierge', 'manager']) }),
  async run({ agent, guest }, { call }): Promise<unknown> {
    const text = `guest:${guest}`;
    return agent === 'auditor' ? call(auditor, text) : call({ clerk, concierge, manager }[agent], text);
  },
});

export const greet = defineTask({
  name: 'greet',
  description: 'Greets a guest',
  input,
  run: ({ guest }, { call }) => call(greeter, `guest:${guest}`),
});

export const inspect = defineTask({
  name: 'inspect',
  description: 'Asks a person every morning',
  input: z.object({ floor: z.number() }),
  schedule: { cron: '0 9 * * *', timeZone: 'Europe/Paris', input: { floor: 3 }, budget: { steps: 5 } },
  run: async ({ floor }, { ask }) => `${floor}: ${(await ask('Is the floor clean?')).answer}`,
});

export const report = defineTask({
  name: 'report',
  description: 'Has a paused schedule',
  input: z.object({}),
  schedule: { cron: '@every 15m', input: {} },
  run: async () => 'reported',
});
