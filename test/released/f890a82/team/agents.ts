/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then fail or never end.
 */
import { once as eventOnce } from 'node:events';
import { appendFileSync } from 'node:fs';
import { ApplicationFailure, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';

const OUTAGE = process.env['OUTAGE'] === '1';
const stay = z.object({ guest: z.string() });

function effect(guest: string, name: string): string {
  appendFileSync(process.env['EFFECTS'] ?? 'effects.log', `${guest} ${name}\n`);
  return `${name} ${guest}`;
}

async function hangInOutage(guest: string, signal: AbortSignal): Promise<void> {
  if (!OUTAGE) return;
  effect(guest, 'hang');
  await eventOnce(signal, 'abort');
  signal.throwIfAborted();
}

export const write = defineAgent({
  name: 'write',
  description: 'Writes a letter',
  input: stay,
  output: stay,
  act({ guest }) {
    effect(guest, 'write');
    return { guest };
  },
});

export const send = defineAgent({
  name: 'send',
  description: 'Sends a letter',
  input: stay,
  output: z.string(),
  async act({ guest }, { once, signal }) {
    if (OUTAGE && guest.endsWith('failed')) throw ApplicationFailure.nonRetryable('no address', 'NoAddress');
    if (!guest.endsWith('half')) return effect(guest, 'send');
    const receipt = await once('send', () => effect(guest, 'send'));
    await hangInOutage(guest, signal);
    return receipt;
  },
});

export const book = defineAgent({
  name: 'book',
  description: 'Books a room',
  input: stay,
  output: stay,
  act({ guest }) {
    effect(guest, 'book');
    return { guest };
  },
  compensate({ input }) {
    effect(input.guest, 'release');
  },
});

export const pay = defineAgent({
  name: 'pay',
  description: 'Charges a card, which is always declined',
  input: stay,
  output: stay,
  act({ guest }) {
    effect(guest, 'decline');
    throw ApplicationFailure.nonRetryable('the card was declined', 'Declined');
  },
});

export const clerk = modelAgent({
  name: 'clerk',
  description: 'Decides on a complaint',
  model: 'openai/gpt-5-mini',
  instructions: 'Find the booking, then refund it.',
  input: stay,
  output: z.object({ decision: z.string() }),
  tools: {
    find: {
      description: 'Finds a booking',
      input: stay,
      effect: 'read',
      trusted: true,
      run: ({ guest }) => effect(guest, 'find'),
    },
    refund: {
      description: 'Refunds a booking',
      input: stay,
      trusted: true,
      allowWritesAfterUntrusted: true,
      async run({ guest }, { ask, once, signal }) {
        if (guest.endsWith('question')) await ask({ name: 'refund', question: 'Refund?', options: ['yes'] });
        const receipt = await once('refund', () => effect(guest, 'refund'));
        if (guest.endsWith('model')) await hangInOutage(guest, signal);
        return receipt;
      },
    },
  },
});
