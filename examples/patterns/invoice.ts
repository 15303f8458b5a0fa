// A model reads an invoice from a photo or a PDF.
import { defineTask, defineTeam, file, modelAgent } from 'cadre';
import { z } from 'zod';

const input = z.object({ scan: file() });

const reader = modelAgent({
  name: 'reader',
  description: 'Reads an invoice',
  instructions: 'Read the seller and the total of the invoice.',
  input,
  output: z.object({ seller: z.string(), total: z.number() }),
});

export const invoice = defineTask({
  name: 'invoice',
  description: 'Reads an invoice',
  input,
  run: ({ scan }, { call }) => call(reader, { scan }),
});

export default defineTeam({ agents: [reader], tasks: [invoice] });
