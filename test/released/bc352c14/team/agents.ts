/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then never end.
 */
import { appendFileSync } from 'node:fs';
import { type ToolContext, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';

const CLAUDE = 'anthropic/claude-haiku-5-5';
const input = z.object({ guest: z.string() });

type Input = z.infer<typeof input>;

function effect(guest: string, name: string): void {
  appendFileSync(process.env['EFFECTS'] ?? 'effects.log', `${guest} ${name}\n`);
}

/** Returns a tool without `once`, so that a repeated call has a second effect. */
function write(name: string, logged = name) {
  return {
    description: `Makes a ${name}`,
    input,
    trusted: true,
    allowWritesAfterUntrusted: true,
    run({ guest }: Input) {
      effect(guest, logged);
      return `${name} served ${guest}.`;
    },
  };
}

/** Returns a tool without a compensation, and one with a compensation whose effects name the agent. */
function makeWrites(agent: string) {
  const compensate = (call: { input: unknown }) => effect(input.parse(call.input).guest, `undo ${agent}`);
  return { mail: write('mail'), reserve: { ...write('reserve', `reserve ${agent}`), compensate } };
}

const bill = { ...write('bill'), effect: 'read' as const };
const note = {
  ...write('note'),
  async run({ guest }: Input, { once }: ToolContext) {
    const receipt = await once('note', () => write('note').run({ guest }));
    if (process.env['OUTAGE'] !== '1' || !guest.endsWith('hangs')) return receipt;
    effect(guest, 'hang');
    return new Promise<string>(() => undefined);
  },
};
/** The tools in which a stored step was killed or waits. */
const stops = { note, refund: { ...write('refund'), approval: true } };

/** Returns the options of a model agent. The script finds its name in the instructions. */
function role(name: string, model = 'openai/gpt-6-luna') {
  return { name, description: `Works as the ${name}`, model, instructions: `You are the ${name}.` };
}

/** Returns the options of a model agent that gets a guest as its input. */
function staff(name: string, model?: string) {
  return { ...role(name, model), input, prompt: ({ guest }: Input) => `guest:${guest}` };
}

// Second tries. The waiter and the cook fail after both writes.

export const waiter = modelAgent({ ...role('waiter'), skills: ['dinner'], tools: makeWrites('waiter') });
export const butler = modelAgent({
  ...role('butler', CLAUDE),
  skills: ['dinner'],
  tools: { ...makeWrites('butler'), ...stops },
});
export const cook = modelAgent({ ...staff('cook'), tools: makeWrites('cook') });
export const clerk = modelAgent({ ...role('clerk'), tools: { ...makeWrites('clerk'), ...stops } });
export const manager = modelAgent({
  ...role('manager'),
  agents: [{ agent: cook, onFailure: 'return' }],
  tools: stops,
});

// Delegates and handoffs

const idler = modelAgent({ ...staff('idler'), tools: makeWrites('idler') });
export const lead = modelAgent({ ...role('lead'), agents: [idler], tools: stops });

const archivist = modelAgent({ ...staff('archivist', CLAUDE), tools: { bill, ...stops } });
export const host = modelAgent({ ...role('host'), agents: [{ agent: archivist, remembers: true }] });

const billing = modelAgent({ ...role('billing', CLAUDE), tools: { bill }, handoffs: ['desk'] });
const porter = modelAgent({ ...role('porter'), tools: stops, handoffs: ['desk'] });
export const desk = modelAgent({ ...role('desk'), handoffs: [billing, porter] });

// Chats

export const concierge = modelAgent({
  ...role('concierge', CLAUDE),
  input: z.string(),
  prompt: (text) => text.replaceAll(/card \d+/g, '[card]'),
  tools: { ...makeWrites('concierge'), ...stops },
});

// Shared workflows

export const teller = modelAgent({ ...role('teller'), budget: { money: 20, calls: 1000 } });

export const registrar = defineAgent({
  name: 'registrar',
  description: 'Registers a guest',
  input,
  output: z.string(),
  act({ guest }, { knowledge }) {
    knowledge.set('guests').add(guest);
    knowledge.counter('visits').increment(1);
    return guest;
  },
});

export const auditor = defineAgent({
  name: 'auditor',
  description: 'Reads the register',
  input,
  output: z.object({ guests: z.array(z.unknown()), visits: z.number() }),
  act: async (_input, { knowledge }) => ({
    guests: await knowledge.set('guests').values(),
    visits: await knowledge.counter('visits').value(),
  }),
});

/** It has a replica only because it records a decision. */
export const doorman = defineAgent({
  name: 'doorman',
  description: 'Admits a guest',
  input,
  output: z.string(),
  act({ guest }, { decide }) {
    decide({ type: 'admitted', rationale: 'The guest has a key', evidence: { guest } });
    return guest;
  },
});

// Batches. The release refuses a tool with a Zod 3 schema.

export const greeter = modelAgent({
  ...staff('greeter'),
  input: z3.object({ guest: z3.string() }),
  output: z3.object({ greeting: z3.string() }),
  tools: { note },
});
