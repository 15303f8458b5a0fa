/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then never end.
 */
import { appendFileSync } from 'node:fs';
import { type ToolContext, defineAgent, file, modelAgent, storeFile } from 'cadre';
import { z } from 'zod';

const CLAUDE = 'anthropic/claude-haiku-5-5';
const GPT = 'openai/gpt-6-luna';
const stay = z.object({ guest: z.string() });

export function effect(guest: string, name: string): string {
  appendFileSync(process.env['EFFECTS'] ?? 'effects.log', `${guest} ${name}\n`);
  return `${name} ${guest}`;
}

async function hangInOutage(guest: string): Promise<void> {
  if (process.env['OUTAGE'] !== '1') return;
  effect(guest, 'hang');
  await new Promise(() => undefined);
}

const read = (name: string) => ({
  description: `Reads the ${name} of a guest`,
  input: stay,
  effect: 'read' as const,
  trusted: true,
  run: ({ guest }: { guest: string }) => effect(guest, name),
});

const note = write('note');
const refund = { ...write('refund'), approval: ({ guest }: { guest: string }) => guest.endsWith('asks') };
const tools = { booking: read('booking'), bill: read('bill'), note, refund };

function write(name: string) {
  return {
    description: `Makes a ${name} for a guest`,
    input: stay,
    trusted: true,
    allowWritesAfterUntrusted: true,
    async run({ guest }: { guest: string }, { once }: ToolContext) {
      const receipt = await once(name, () => effect(guest, name));
      if (guest.endsWith(`${name}-hangs`)) await hangInOutage(guest);
      return receipt;
    },
  };
}

export const book = defineAgent({
  name: 'book',
  description: 'Books a room',
  input: stay,
  output: z.object({ voucher: file({ accept: ['text/plain'] }) }),
  trusted: true,
  async act({ guest }, { artifacts, knowledge }) {
    knowledge.counter('bookings').increment(1);
    knowledge.set('guests').add(guest);
    const voucher = new File([effect(guest, 'book')], 'voucher.txt', { type: 'text/plain' });
    return { voucher: await storeFile(artifacts, voucher) };
  },
  compensate({ input }) {
    effect(input.guest, 'release');
  },
});

export const send = defineAgent({
  name: 'send',
  description: 'Sends a voucher',
  input: z.object({ guest: z.string(), voucher: file({ accept: ['text/plain'] }) }),
  output: z.string(),
  async act({ guest, voucher }, { artifacts, context, tenant }) {
    effect(guest, 'send');
    return `${Buffer.from(await artifacts.get(voucher)).toString()} for ${tenant} ${JSON.stringify(context)}`;
  },
});

export const clerk = modelAgent({
  name: 'clerk',
  description: 'Decides on a complaint',
  model: GPT,
  instructions: 'You are the clerk. Read the booking and the bill, make a note, then refund.',
  input: z.string(),
  tools,
});

export const concierge = modelAgent({
  name: 'concierge',
  description: 'Talks to guests',
  model: CLAUDE,
  reasoningEffort: 'high',
  instructions: 'You are the concierge. Help the guest, or hand over to the clerk.',
  input: z.string(),
  tools,
  handoffs: [clerk],
});

export const manager = modelAgent({
  name: 'manager',
  description: 'Has a room booked and a complaint decided',
  model: CLAUDE,
  reasoningEffort: 'low',
  instructions: 'You are the manager. Read the booking, then delegate.',
  input: z.string(),
  tools: { booking: tools.booking, bill: tools.bill },
  agents: [book, clerk],
});

/** The fourth model call is the last allowed one. */
export const auditor = modelAgent({
  name: 'auditor',
  description: 'Checks a complaint with few calls',
  model: CLAUDE,
  reasoningEffort: 'medium',
  maxSteps: 4,
  instructions: 'You are the auditor. Check everything.',
  input: z.string(),
  // The check is the only code that runs between the last call and the end of the step.
  output: stay.refine(async ({ guest }) => {
    if (guest.endsWith('answer-hangs')) await hangInOutage(guest);
    return true;
  }),
  tools,
});

export const greeter = modelAgent({
  name: 'greeter',
  description: 'Greets a guest',
  model: GPT,
  instructions: 'You are the greeter. Make a note, then greet.',
  input: z.string(),
  tools: { note },
});
