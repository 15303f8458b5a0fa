import { defineTask, person, step } from 'cadre';
import { z } from 'zod';
import { book, clerk, pay, send, write } from './agents';
import { handleComplaint } from './workflows';

const input = z.object({ guest: z.string() });

export const letter = defineTask({
  name: 'letter',
  description: 'Writes a letter, then sends it or passes it to the clerk',
  input,
  plan({ guest }) {
    const { output } = step(write, { guest });
    if (/(model|question|refund)$/.test(guest)) return step(clerk, output);
    return step(send, { guest: output.guest }, guest.endsWith('approval') ? { approval: {} } : {});
  },
});

export const booking = defineTask({
  name: 'booking',
  description: 'Books, pays and confirms',
  input,
  plan: (stay) => step(send, step(pay, step(book, stay).output).output),
});

export const survey = defineTask({
  name: 'survey',
  description: 'Asks a person',
  input,
  plan: ({ guest }) => step(person, { question: `Was ${guest} satisfied?`, options: ['yes', 'no'] }),
});

export const complaint = defineTask({
  name: 'complaint',
  description: 'Handles a complaint in workflow code',
  input,
  workflow: handleComplaint,
});
