/** Agents that write, ask and delegate. `OUTAGE` is set while the stored data is made. */
import { ToolLoopAgent, generateText } from 'ai';
import { type ToolContext, defineAgent, fetchTool, modelAgent } from 'cadre';
import { z } from 'zod';
import {
  CLAUDE,
  type Input,
  defineWrite,
  describeRole,
  hangInOutage,
  input,
  recordEffect,
  stops,
} from '../../b54783c7/team/parts';

const GPT = 'openai/gpt-6-luna';
const isOutage = (): boolean => process.env['OUTAGE'] === '1';
const mail = defineWrite('mail');

/** A read in which the worker is killed. Unlike a write, it does not affect the rules for later calls. */
async function wait({ guest }: Input): Promise<string> {
  await hangInOutage(guest);
  return 'waited';
}

const tools = {
  mail,
  refund: stops.refund,
  jot: defineWrite('jot'),
  wait: { ...defineWrite('wait'), effect: 'read', run: wait },
  browse: { ...defineWrite('browse'), effect: 'read', trusted: false },
  pay: { ...defineWrite('pay'), allowWritesAfterUntrusted: false },
  tip: { ...defineWrite('tip'), allowWritesAfterUntrusted: false },
  fetch: fetchTool(),
  wire: {
    ...defineWrite('wire'),
    run({ guest }: Input, { idempotencyKey }: ToolContext) {
      recordEffect(guest, 'wire');
      recordEffect(`key-of-${guest}`, idempotencyKey);
      if (isOutage()) throw new Error('The wire got no confirmation');
      return 'wired';
    },
  },
} as const;

const relayed = { input, prompt: ({ guest }: Input) => `guest:${guest}` };

export const clerk = modelAgent({ ...describeRole('clerk'), tools });
export const concierge = modelAgent({ ...describeRole('concierge', CLAUDE), tools });
export const cook = modelAgent({ ...describeRole('cook', CLAUDE), ...relayed, tools });
export const maid = modelAgent({ ...describeRole('maid'), skills: ['rooms'], tools });
export const valet = modelAgent({ ...describeRole('valet'), skills: ['rooms'], tools });

export const payer = defineAgent({
  name: 'payer',
  description: 'Pays a guest',
  input,
  output: z.string(),
  act({ guest }) {
    recordEffect(guest, 'payer');
    return `payer served ${guest}.`;
  },
});

export const host = modelAgent({ ...describeRole('host'), tools, agents: [cook, payer] });
export const patron = modelAgent({
  ...describeRole('patron'),
  agents: [{ agent: cook, onFailure: 'return' }],
});

function defineCashier(name: string, timeout: '8 seconds' | '1 hour') {
  const rights = { debit: { allowWritesAfterUntrusted: true }, scan: { effect: 'read' } } as const;
  const till = { command: 'node', args: ['8f14125f/team/till.mjs'], tools: rights, timeout };
  return modelAgent({ ...describeRole(name, CLAUDE), tools, mcp: { till } });
}

export const cashier = defineCashier('cashier', '8 seconds');
export const teller = defineCashier('teller', '1 hour');

export const butler = modelAgent({
  name: 'butler',
  description: 'Runs the loop of the AI SDK',
  agent: new ToolLoopAgent({
    model: GPT,
    instructions: 'You are the butler.',
    tools: {
      mail: { inputSchema: input, execute: mail.run },
      refund: { inputSchema: input, execute: stops.refund.run },
      wait: { inputSchema: input, execute: wait },
    },
  }),
  rights: {
    mail: { trusted: true },
    refund: { trusted: true, approval: true },
    wait: { trusted: true, effect: 'read' },
  },
});

export const steward = defineAgent({
  name: 'steward',
  description: 'Runs its own loop with context.model',
  input: z.string(),
  output: z.string(),
  async act(prompt, { model, tool }) {
    const { text } = await generateText({
      model: model(GPT),
      prompt,
      tools: {
        mail: { inputSchema: input, execute: tool('mail', mail.run) },
        refund: { inputSchema: input, execute: tool('refund', stops.refund.run, { approval: true }) },
        wait: { inputSchema: input, execute: tool('wait', wait) },
      },
      stopWhen: ({ steps }) => steps.length >= 5,
    });
    return text;
  },
});

export const booker = defineAgent({
  name: 'booker',
  description: 'Books a room, and cannot cancel it in an outage',
  input,
  output: z.string(),
  act({ guest }) {
    recordEffect(guest, 'book');
    return 'booked';
  },
  compensation: { retry: { maximumAttempts: 2, initialInterval: 10 } },
  compensate({ input: { guest } }) {
    if (isOutage()) throw new Error('The booking service is down');
    recordEffect(guest, 'unbook');
  },
});

export const counter = defineAgent({
  name: 'counter',
  description: 'Counts a visit for the tenant and for the team',
  input,
  output: z.array(z.number()),
  act({ guest }, { knowledge }) {
    recordEffect(guest, 'count');
    const counters = ['visits', 'rooms'].map((name) => knowledge.counter(name));
    for (const one of counters) one.increment(1);
    return Promise.all(counters.map((one) => one.value()));
  },
});

/** From 16 calls on, the earlier calls of an agent in code are in the store. */
export const foreman = defineAgent({
  name: 'foreman',
  description: 'Pays twenty workers',
  input,
  output: z.array(z.string()),
  async act({ guest }, { ask, call }) {
    const receipts: string[] = [];
    for (let number = 0; number < 20; number += 1)
      receipts.push(await call(payer, { guest: `${guest}-${number}` }));
    if (guest.endsWith('asks')) await ask({ name: 'done', question: 'Is that all?' });
    await hangInOutage(guest);
    return receipts;
  },
});
