/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then never end.
 */
import { appendFileSync } from 'node:fs';
import { type AgentContext, type ToolContext, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';

const CLAUDE = 'anthropic/claude-haiku-5-5';
const USER = 'user.id';
/** The amount that each author adds to a counter. Each digit of the total therefore counts the writes of one author. */
const AMOUNTS = { lead: 1, scout: 10, porter: 100, deputy: 1000, closing: 10_000 };
const input = z.object({ guest: z.string() });
/** A guest with the values that the callers have read. If a value changes, the call no longer matches its record. */
const briefing = input.extend({ read: z.array(z.number()).default([]) });

type Input = z.infer<typeof input>;
type Knowledge = AgentContext['knowledge'];

function effect(guest: string, name: string): void {
  appendFileSync(process.env['EFFECTS'] ?? 'effects.log', `${guest} ${name}\n`);
}

async function hangInOutage(guest: string, ending = 'hangs'): Promise<void> {
  if (process.env['OUTAGE'] !== '1' || !guest.endsWith(ending)) return;
  effect(guest, 'hang');
  await new Promise(() => undefined);
}

/** Returns the name of a guest's collections. The rows of the map share those of their task. */
function findTopic(guest: string): string {
  return guest.startsWith('map-') ? 'map' : guest;
}

/** Makes the same changes for the team and for the user. */
function writeKnowledge(knowledge: Knowledge, guest: string, author: keyof typeof AMOUNTS): void {
  const topic = findTopic(guest);
  for (const scope of [knowledge, knowledge.per(USER)]) {
    scope.counter(`${topic} total`).increment(AMOUNTS[author]);
    scope.log(`${topic} authors`).append(author);
    scope.register(`${topic} owner`).assign(author);
  }
}

/** Returns the totals of the team and of the user. */
function readTotals(knowledge: Knowledge, guest: string): Promise<number[]> {
  const name = `${findTopic(guest)} total`;
  return Promise.all([knowledge, knowledge.per(USER)].map((scope) => scope.counter(name).value()));
}

/** Makes an effect and a change of knowledge in the callback of `once`. */
function chargeOnce(guest: string, { once, knowledge }: Pick<ToolContext, 'once' | 'knowledge'>) {
  return once('charge', () => {
    effect(guest, 'charge');
    knowledge.counter(`${guest} charges`).increment(1);
    return `Receipt of ${guest}`;
  });
}

/** Returns a tool without `once`, so that a repeated call has a second effect. */
function write(name: string) {
  return {
    description: `Makes a ${name}`,
    input,
    trusted: true,
    allowWritesAfterUntrusted: true,
    run({ guest }: Input) {
      effect(guest, name);
      return `${name} served ${guest}.`;
    },
  };
}

/** Returns a tool that writes knowledge, and reports the totals to the model. */
function makeJot(author: keyof typeof AMOUNTS) {
  return {
    ...write('jot'),
    async run({ guest }: Input, { knowledge }: ToolContext) {
      effect(guest, `jot ${author}`);
      writeKnowledge(knowledge, guest, author);
      return `The totals are ${(await readTotals(knowledge, guest)).join(' and ')}.`;
    },
  };
}

/** Returns a tool with a compensation. Its effects name the agent. */
function makeReserve(agent: string) {
  return {
    ...write(`reserve ${agent}`),
    async compensate(call: { input: unknown }) {
      const { guest } = input.parse(call.input);
      await hangInOutage(guest, 'undoing');
      effect(guest, `undo ${agent}`);
    },
  };
}

/** The tools in which a stored step was killed or waits. */
const stops = {
  charge: {
    ...write('charge'),
    async run({ guest }: Input, context: ToolContext) {
      const receipt = await chargeOnce(guest, context);
      await hangInOutage(guest);
      return receipt;
    },
  },
  refund: { ...write('refund'), approval: true },
};

/** Returns the options of a model agent. The script finds its name in the instructions. */
function role(name: string, model = 'openai/gpt-6-luna') {
  return { name, description: `Works as the ${name}`, model, instructions: `You are the ${name}.` };
}

// Leads and delegates that write knowledge

export const scout = defineAgent({
  name: 'scout',
  description: 'Meets a guest',
  input,
  output: z.string(),
  trusted: true,
  act({ guest }, { knowledge }) {
    effect(guest, 'scout');
    writeKnowledge(knowledge, guest, 'scout');
    knowledge.per(USER).set('facts').add('Fact of the scout');
    return `scout served ${guest}.`;
  },
});

export const porter = modelAgent({
  ...role('porter', CLAUDE),
  input: briefing,
  prompt: ({ guest, read }) => `guest:${guest} read:${read.join()}`,
  trusted: true,
  memory: { per: USER },
  tools: { jot: makeJot('porter'), ...stops },
});

/** A delegate that passes on what it has read. */
export const deputy = defineAgent({
  name: 'deputy',
  description: 'Passes a guest to the porter',
  input: briefing,
  output: z.string(),
  async act({ guest, read }, { knowledge, call }) {
    const totals = await readTotals(knowledge, guest);
    writeKnowledge(knowledge, guest, 'deputy');
    return call(porter, { guest, read: [...read, ...totals] });
  },
});

export const foreman = defineAgent({
  name: 'foreman',
  description: 'Leads in code',
  input,
  output: z.object({ read: z.array(z.number()), answer: z.string() }),
  async act({ guest }, { knowledge, call }) {
    writeKnowledge(knowledge, guest, 'lead');
    knowledge.per(USER).set('facts').add('Fact of the foreman');
    await call(scout, { guest });
    const read = await readTotals(knowledge, guest);
    const next = { guest, read };
    const answer = await (guest.startsWith('nested') ? call(deputy, next) : call(porter, next));
    writeKnowledge(knowledge, guest, 'closing');
    return { read, answer };
  },
});

export const inspector = defineAgent({
  name: 'inspector',
  description: 'Checks a room',
  input: briefing,
  output: z.array(z.number()),
  act({ guest }, { knowledge }) {
    effect(guest, 'inspector');
    writeKnowledge(knowledge, guest, 'deputy');
    return readTotals(knowledge, guest);
  },
});

/** A lead whose first two calls are stored. A later version makes the other two, and runs `act` again after each. */
export const steward = defineAgent({
  name: 'steward',
  description: 'Leads in code, and has the room checked twice',
  input,
  output: z.array(z.number()),
  async act({ guest }, { knowledge, call }) {
    writeKnowledge(knowledge, guest, 'lead');
    await call(scout, { guest });
    const read = await readTotals(knowledge, guest);
    await call(porter, { guest, read });
    await call(inspector, { guest, read: await readTotals(knowledge, guest) });
    writeKnowledge(knowledge, guest, 'closing');
    await call(inspector, { guest, read: await readTotals(knowledge, guest) });
    return read;
  },
});

export const manager = modelAgent({
  ...role('manager'),
  memory: { per: USER },
  agents: [scout, porter],
  tools: { jot: makeJot('lead') },
});

export const cashier = defineAgent({
  name: 'cashier',
  description: 'Charges a guest',
  input,
  output: z.string(),
  async act({ guest }, context) {
    writeKnowledge(context.knowledge, guest, 'lead');
    const receipt = await chargeOnce(guest, context);
    await hangInOutage(guest);
    return receipt;
  },
});

// Handoffs and chats

const valet = modelAgent({ ...role('valet', CLAUDE), tools: { jot: makeJot('porter'), ...stops } });
export const desk = modelAgent({ ...role('desk'), tools: { jot: makeJot('lead') }, handoffs: [valet] });

export const concierge = modelAgent({
  ...role('concierge', CLAUDE),
  tools: { mail: write('mail'), ...stops },
});

export const guard = defineAgent({
  name: 'guard',
  description: 'Hides card numbers from the concierge',
  input: z.string(),
  output: z.string(),
  act: (text, { call }) => call(concierge, text.replaceAll(/card \d+/g, '[card]'), { conversation: 'guest' }),
});

// Second tries. The waiter and the cook fail after their write.

export const waiter = modelAgent({
  ...role('waiter'),
  skills: ['dinner'],
  tools: { reserve: makeReserve('waiter') },
});
export const butler = modelAgent({
  ...role('butler', CLAUDE),
  skills: ['dinner'],
  tools: { reserve: makeReserve('butler'), ...stops },
});
export const cook = modelAgent({ ...role('cook'), tools: { reserve: makeReserve('cook') } });
export const clerk = modelAgent({ ...role('clerk'), tools: { reserve: makeReserve('clerk'), ...stops } });

// A vote that the leader must decide

function defineVoter(name: string, choice: string) {
  return defineAgent({
    name,
    description: 'Votes',
    input,
    output: z.string(),
    act({ guest }) {
      effect(guest, 'ballot');
      return choice;
    },
  });
}

export const optimist = defineVoter('optimist', 'admit');
export const pessimist = defineVoter('pessimist', 'refuse');

export const arbiter = defineAgent({
  name: 'arbiter',
  description: 'Settles a vote',
  input: z.object({ input }),
  output: z.object({ choice: z.string(), reason: z.string() }),
  async act({ input: { guest } }) {
    await hangInOutage(guest);
    effect(guest, 'decision');
    return { choice: 'admit', reason: 'A room is free' };
  },
});
