import { type RunContext, defineTask } from 'cadre';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import * as agents from './agents';

function defineGuestTask(name: string, run: (guest: string, context: RunContext) => Promise<unknown>) {
  return defineTask({
    name,
    description: 'Serves a guest',
    input: z.object({ guest: z.string() }),
    run: ({ guest }, context) => run(guest, context),
  });
}

export const tasks = [
  defineGuestTask('replaced', async (guest, { call, receive }) => {
    const answer = await call(agents.waiter, `guest:${guest}`);
    if (guest.endsWith('waits')) await receive('go');
    return answer;
  }),
  defineGuestTask('caught', async (guest, { call, receive }) => {
    try {
      return await call(agents.cook, { guest });
    } catch {
      if (guest.endsWith('waits')) await receive('go');
      return call(agents.clerk, `guest:${guest}`);
    }
  }),
  defineGuestTask('returned', (guest, { call }) => call(agents.manager, `guest:${guest}`)),
  defineGuestTask('idle', (guest, { call }) => call(agents.lead, `guest:${guest}`)),
  defineGuestTask('remembers', (guest, { call }) => call(agents.host, `guest:${guest}`)),
  defineGuestTask('chain', (guest, { call }) => call(agents.desk, `guest:${guest}`)),
  defineGuestTask('pay', (guest, { call }) => call(agents.teller, `guest:${guest}`)),
  defineGuestTask('register', async (guest, { call, receive }) => {
    await call(agents.doorman, { guest });
    await call(agents.registrar, { guest });
    if (guest.endsWith('waits')) await receive('go');
    return guest;
  }),
  defineGuestTask('audit', (guest, { call }) => call(agents.auditor, { guest })),
  defineTask({
    name: 'greet',
    description: 'Greets a guest',
    input: z3.object({ guest: z3.string() }),
    run: (given, { call }) => call(agents.greeter, given),
  }),
];
