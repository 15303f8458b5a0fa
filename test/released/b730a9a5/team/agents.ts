/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then never end.
 */
import { appendFileSync } from 'node:fs';
import { ToolLoopAgent, tool } from 'ai';
import { type ToolContext, defineAgent, modelAgent, toolContext } from 'cadre';
import { z } from 'zod';

const CLAUDE = 'anthropic/claude-haiku-5-5';
const GPT = 'openai/gpt-6-luna';
const TRUSTED = { trusted: true, allowWritesAfterUntrusted: true };
const LATER_TOOLS: ('reserve' | 'note' | 'refund')[] = ['reserve', 'note', 'refund'];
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
    ...TRUSTED,
    description: `Makes a ${name}`,
    input,
    run: ({ guest }: Input) => effect(guest, name),
  };
}

const bill = {
  ...write('bill'),
  effect: 'read' as const,
  run({ guest }: Input, { stream }: ToolContext) {
    stream({ type: 'data-bill', id: guest, data: { euros: 80 } });
    return effect(guest, 'bill');
  },
};
const refund = { ...write('refund'), approval: true };
const reserve = {
  ...write('reserve'),
  compensate: (call: { input: unknown }) => void effect(input.parse(call.input).guest, 'unreserve'),
};
const note = {
  ...write('note'),
  async run({ guest }: Input, { once }: ToolContext) {
    const receipt = await once('note', () => effect(guest, 'note'));
    await hangInOutage(guest);
    return receipt;
  },
};
const locate = { description: 'Asks the browser for its position', input, effect: 'read' as const };

export const book = defineAgent({
  name: 'book',
  description: 'Books a room',
  input,
  output: z.string(),
  act: ({ guest }) => effect(guest, 'book'),
  async compensate({ input: { guest } }) {
    await hangInOutage(guest);
    effect(guest, 'release');
    effect('rooms', guest);
  },
});

export const charge = defineAgent({
  name: 'charge',
  description: 'Charges a card',
  input,
  output: z.string(),
  act: ({ guest }) => effect(guest, 'charge'),
  compensate: ({ input: { guest } }) => void effect(guest, 'repay'),
});

export const clerk = modelAgent({
  name: 'clerk',
  description: 'Decides on a complaint',
  model: GPT,
  instructions: 'You are the clerk. Read the bill, reserve a table, then refund.',
  tools: { bill, reserve, note, refund },
});

export const accountant = modelAgent({
  name: 'accountant',
  description: 'Checks a refund',
  model: GPT,
  instructions: 'You are the accountant. Read the bill, reserve a table, then refund.',
  input,
  prompt: ({ guest }) => `guest:${guest}`,
  tools: { bill, reserve, refund },
});

export const concierge = modelAgent({
  name: 'concierge',
  description: 'Talks to guests',
  model: CLAUDE,
  instructions: 'You are the concierge. Help the guest.',
  tools: { bill, reserve, note, refund, locate },
  agents: [{ agent: accountant, background: true }],
});

function toSdkTool(from: { description: string; run(given: Input, context: ToolContext): unknown }) {
  return tool({
    description: from.description,
    inputSchema: input,
    execute: (given, options) => from.run(given, toolContext(options)),
  });
}

export const porter = modelAgent({
  name: 'porter',
  description: 'Helps a guest who leaves',
  agent: new ToolLoopAgent({
    model: CLAUDE,
    instructions: 'You are the porter.',
    tools: {
      bill: toSdkTool(bill),
      reserve: toSdkTool(reserve),
      note: toSdkTool(note),
      refund: { ...toSdkTool(refund), needsApproval: true },
    },
    prepareStep({ stepNumber, steps }) {
      const called = steps.flatMap(({ toolCalls }) => toolCalls.map(({ toolName }) => toolName));
      return {
        system: `You are the porter. Step ${stepNumber}, after [${called.join(', ')}].`,
        activeTools: stepNumber === 0 ? ['bill' as const] : LATER_TOOLS,
      };
    },
  }),
  rights: {
    bill: { effect: 'read', trusted: true },
    reserve: { ...TRUSTED, effect: 'write', compensate: reserve.compensate },
    note: { ...TRUSTED, effect: 'write' },
    refund: { ...TRUSTED, effect: 'write' },
  },
});

const inner = modelAgent({
  name: 'inner',
  description: 'Works at the desk',
  model: GPT,
  instructions: 'You are the desk.',
  tools: { bill, reserve: write('reserve'), refund },
});

/** If other code calls `act`, the id of the conversation contains a hash of its prompt. */
export const desk = defineAgent({
  name: 'desk',
  description: 'Runs a model agent in its own step',
  input: z.string(),
  output: z.string(),
  act: (text, context) => inner.act(text, context),
});
