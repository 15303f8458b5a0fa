/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then never end.
 */
import { appendFileSync } from 'node:fs';
import { type ToolContext, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';

const CLAUDE = 'anthropic/claude-haiku-5-5';
const GPT = 'openai/gpt-6-luna';
const input = z.object({ guest: z.string() });

type Input = z.infer<typeof input>;

function effect(guest: string, name: string): string {
  appendFileSync(process.env['EFFECTS'] ?? 'effects.log', `${guest} ${name}\n`);
  return `${name} ${guest}`;
}

async function hangInOutage(guest: string): Promise<void> {
  if (process.env['OUTAGE'] !== '1' || !guest.endsWith('hangs')) return;
  effect(guest, 'hang');
  await new Promise(() => undefined);
}

/** Returns a tool without `once`, so that a repeated call has a second effect. */
function write(name: string) {
  return {
    description: `Makes a ${name}`,
    input,
    trusted: true,
    allowWritesAfterUntrusted: true,
    run: ({ guest }: Input) => effect(guest, name),
  };
}

/** Returns a write tool with a compensation. */
function undoable(name: string) {
  return {
    ...write(name),
    compensate: (call: { input: unknown }) => void effect(input.parse(call.input).guest, `un${name}`),
  };
}

const bill = { ...write('bill'), effect: 'read' as const };
const refund = { ...write('refund'), approval: true };
const reserve = undoable('reserve');
const order = undoable('order');
const note = {
  ...write('note'),
  async run({ guest }: Input, { once }: ToolContext) {
    const receipt = await once('note', () => effect(guest, 'note'));
    await hangInOutage(guest);
    return receipt;
  },
};
const wire = {
  ...write('wire'),
  run({ guest }: Input): string {
    effect(guest, 'wire');
    throw new Error('The bank is closed');
  },
};

/** Returns the options of a model agent. The script finds its name in the instructions. */
function role(name: string, model = GPT) {
  return { name, description: `Works as the ${name}`, model, instructions: `You are the ${name}.` };
}

/** Returns the options of a model agent that gets a guest as its input. */
function staff(name: string, model = GPT) {
  return { ...role(name, model), input, prompt: ({ guest }: Input) => `guest:${guest}` };
}

// Delegates and handoffs

export const cashier = modelAgent({ ...staff('cashier'), tools: { wire } });
export const clerk = modelAgent({ ...staff('clerk', CLAUDE), tools: { reserve, note, refund } });
export const manager = modelAgent({ ...staff('manager'), agents: [cashier, clerk] });
export const porter = modelAgent({ ...role('porter', CLAUDE), tools: { reserve, note, refund } });
export const desk = modelAgent({ ...role('desk'), tools: { bill }, handoffs: [porter] });

// Chats, cut-off answers and MCP

export const concierge = modelAgent({
  ...role('concierge', CLAUDE),
  memory: { per: 'user.id' },
  tools: { reserve, note, refund },
});
export const writer = modelAgent({ ...role('writer'), maxOutputTokens: 48, tools: { reserve, note } });
export const poet = modelAgent({ ...role('poet'), tools: { reserve } });
export const librarian = modelAgent({
  ...role('librarian'),
  tools: { note, refund },
  mcp: { library: { command: 'node', args: ['team/library.mjs'], tools: { find: { effect: 'read' } } } },
});

// Votes

export const voters = ['cook', 'maid', 'owner'].map((name) =>
  modelAgent({
    ...staff(name),
    output: z.object({ choice: z.enum(['upgrade', 'refuse']), reason: z.string() }),
  }),
);

// Replacements. Each first agent fails after a write.

export const north = defineAgent({
  name: 'north',
  description: 'Books a taxi, and loses the answer',
  skills: ['taxi'],
  input,
  output: z.string(),
  policy: { retry: { maximumAttempts: 1 } },
  act({ guest }): string {
    effect(guest, 'north');
    throw new Error('The connection was reset');
  },
  compensate: ({ input: { guest } }) => void effect(guest, 'unnorth'),
});

export const south = defineAgent({
  name: 'south',
  description: 'Books a taxi',
  skills: ['taxi'],
  input,
  output: z.string(),
  async act({ guest }, { once, idempotencyKey }) {
    effect(`keys-${guest}`, idempotencyKey);
    const receipt = await once('book', () => effect(guest, 'south'));
    await hangInOutage(guest);
    return receipt;
  },
  compensate: ({ input: { guest } }) => void effect(guest, 'unsouth'),
});

/** The release does not replace a model agent that has called a tool with a compensation, so `mail` has none. */
export const waiter = modelAgent({ ...staff('waiter'), skills: ['dinner'], tools: { mail: write('mail') } });
export const butler = modelAgent({ ...staff('butler', CLAUDE), skills: ['dinner'], tools: { order, note } });
export const helper = modelAgent({ ...staff('helper'), tools: { order, note } });

export const agency = defineAgent({
  name: 'agency',
  description: 'Books a tour with a provider that is down',
  input,
  output: z.string(),
  policy: {
    breaker: { key: 'agency', minimumCalls: 2, cooldown: '10 minutes' },
    onOpen: { fallback: helper },
  },
  async act({ guest }, { once }): Promise<string> {
    await once('book', () => effect(guest, 'agency'));
    throw Object.assign(new Error('The provider is down'), { status: 503 });
  },
  compensate: ({ input: { guest } }) => void effect(guest, 'unagency'),
});

// Knowledge

export const appraiser = defineAgent({
  name: 'appraiser',
  description: 'Notes the price of a room',
  input: z.object({ room: z.string(), price: z.number() }),
  output: z.string(),
  act({ room, price }, { knowledge }) {
    knowledge.multiValueRegister(room).assign(price);
    knowledge.counter(`${room} appraisals`).increment(1);
    return effect(room, `appraise ${price}`);
  },
});

export const auditor = defineAgent({
  name: 'auditor',
  description: 'Reads the prices of a room',
  input: z.object({ room: z.string() }),
  output: z.object({ prices: z.array(z.unknown()), appraisals: z.number() }),
  act: async ({ room }, { knowledge }) => ({
    prices: await knowledge.multiValueRegister(room).values(),
    appraisals: await knowledge.counter(`${room} appraisals`).value(),
  }),
});

// Batches

export const greeter = modelAgent({ ...staff('greeter'), tools: { note } });
