/** Leads and delegates that write knowledge, both for the team and for the user. */
import { type AgentContext, type ToolContext, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';
import {
  CLAUDE,
  type Input,
  USER,
  chargeOnce,
  defineWrite,
  describeRole,
  hangInOutage,
  input,
  recordEffect,
  stops,
} from './parts';

/** The amount that each author adds to a counter. Each digit of the total therefore counts the writes of one author. */
const AMOUNTS = { lead: 1, scout: 10, porter: 100, deputy: 1000, closing: 10_000 };
/** A guest with the values that the callers have read. If a value changes, the call no longer matches its record. */
const briefing = input.extend({ read: z.array(z.number()).default([]) });

type Author = keyof typeof AMOUNTS;
type Knowledge = AgentContext['knowledge'];

/** Returns the name of a guest's collections. The rows of the map share theirs, and so do the tasks of tenants. */
function findTopic(guest: string): string {
  return /^(map|tenant)-/.exec(guest)?.[1] ?? guest;
}

function writeKnowledge(knowledge: Knowledge, guest: string, author: Author): void {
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

/** Returns a tool that writes knowledge, and reports the totals to the model. */
function defineJot(author: Author) {
  return {
    ...defineWrite('jot'),
    async run({ guest }: Input, { knowledge }: ToolContext) {
      recordEffect(guest, `jot ${author}`);
      writeKnowledge(knowledge, guest, author);
      return `The totals are ${(await readTotals(knowledge, guest)).join(' and ')}.`;
    },
  };
}

export const scout = defineAgent({
  name: 'scout',
  description: 'Meets a guest',
  input,
  output: z.string(),
  trusted: true,
  act({ guest }, { knowledge }) {
    recordEffect(guest, 'scout');
    writeKnowledge(knowledge, guest, 'scout');
    return `scout served ${guest}.`;
  },
});

export const porter = modelAgent({
  ...describeRole('porter', CLAUDE),
  input: briefing,
  prompt: ({ guest, read }) => `guest:${guest} read:${read.join()}`,
  trusted: true,
  memory: { per: USER },
  tools: { jot: defineJot('porter'), ...stops },
});

export const deputy = defineAgent({
  name: 'deputy',
  description: 'Passes a guest to the porter, with the totals that it has read',
  input: briefing,
  output: z.string(),
  async act({ guest, read }, { knowledge, call }) {
    const totals = await readTotals(knowledge, guest);
    writeKnowledge(knowledge, guest, 'deputy');
    return call(porter, { guest, read: [...read, ...totals] });
  },
});

/** A lead whose first two calls are stored. A later version makes the third, and runs `act` again after it. */
export const foreman = defineAgent({
  name: 'foreman',
  description: 'Leads in code',
  input,
  output: z.array(z.number()),
  async act({ guest }, { knowledge, call }) {
    writeKnowledge(knowledge, guest, 'lead');
    await call(scout, { guest });
    const read = await readTotals(knowledge, guest);
    await call(deputy, { guest, read });
    await call(scout, { guest });
    writeKnowledge(knowledge, guest, 'closing');
    return read;
  },
});

export const manager = modelAgent({
  ...describeRole('manager'),
  memory: { per: USER },
  agents: [scout, porter],
  tools: { jot: defineJot('lead') },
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

const valet = modelAgent({ ...describeRole('valet', CLAUDE), tools: { jot: defineJot('porter'), ...stops } });

export const desk = modelAgent({
  ...describeRole('desk'),
  tools: { jot: defineJot('lead') },
  handoffs: [valet],
});
