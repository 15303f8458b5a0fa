/**
 * Agents of a hotel. Each external effect is a line in the file `EFFECTS`. The end of a guest's name selects the behaviour.
 * `OUTAGE` is set while the stored data is made: some steps then never end.
 */
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { type ToolContext, defineAgent, folder, mappedRows, modelAgent, readRows } from 'cadre';
import { z } from 'zod';

const CLAUDE = 'anthropic/claude-haiku-5-5';
const GPT = 'openai/gpt-6-luna';
const stay = z.object({ guest: z.string() });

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
    description: `Makes a ${name} for a guest`,
    input: stay,
    trusted: true,
    allowWritesAfterUntrusted: true,
    run: ({ guest }: { guest: string }) => effect(guest, name),
  };
}

const bill = { ...write('bill'), effect: 'read' as const };
const refund = { ...write('refund'), approval: true };
const reserve = {
  ...write('reserve'),
  compensate: ({ input }: { input: { guest: string } }) => void effect(input.guest, 'unreserve'),
};
const note = {
  ...write('note'),
  async run({ guest }: { guest: string }, { once }: ToolContext) {
    const receipt = await once('note', () => effect(guest, 'note'));
    await hangInOutage(guest);
    return receipt;
  },
};

export const book = defineAgent({
  name: 'book',
  description: 'Books a room',
  input: stay,
  output: z.string(),
  trusted: true,
  act: ({ guest }) => effect(guest, 'book'),
  compensate: ({ input }) => void effect(input.guest, 'release'),
});

export const phone = defineAgent({
  name: 'phone',
  description: 'Calls a guest on the only line',
  input: stay,
  output: z.string(),
  throttle: { key: 'line', atOnce: 1, perSecond: 5 },
  async act({ guest }) {
    effect('line', 'dial');
    await hangInOutage(guest);
    // A second call would start in this time if the throttle did not apply.
    await delay(500);
    effect('line', 'end');
    return effect(guest, 'phone');
  },
});

export const lister = defineAgent({
  name: 'lister',
  description: 'Lists the outputs of a map',
  input: z.object({ rows: mappedRows<string>() }),
  output: z.array(z.string()),
  async act({ rows }, { artifacts }) {
    const outputs: string[] = [];
    for await (const page of readRows(artifacts, rows))
      outputs.push(...page.map((row) => (row.kind === 'completed' ? row.output : row.kind)));
    return outputs;
  },
});

export const greeter = modelAgent({
  name: 'greeter',
  description: 'Greets a guest',
  model: GPT,
  instructions: 'You are the greeter. Make a note, then greet.',
  input: z.string(),
  maxSteps: 5,
  tools: { note },
});

export const clerk = modelAgent({
  name: 'clerk',
  description: 'Decides on a complaint',
  model: [CLAUDE, GPT],
  reasoningEffort: 'high',
  instructions: 'You are the clerk. Read the bill, reserve a table, then refund.',
  input: z.string(),
  tools: { bill, reserve, refund },
  agents: [book],
});

export const concierge = modelAgent({
  name: 'concierge',
  description: 'Talks to guests',
  model: CLAUDE,
  instructions: 'You are the concierge. Help the guest, and keep notes in files.',
  memory: { per: 'user.id' },
  workspace: true,
  tools: { reserve, refund },
});

export const editor = modelAgent({
  name: 'editor',
  description: "Edits the hotel's menu",
  model: GPT,
  instructions: 'You are the editor. Add the wish of the guest to the menu.',
  input: stay.extend({ menu: folder() }),
  prompt: ({ guest }) => `guest:${guest}`,
  workspace: ({ menu }) => menu,
  tools: { refund },
});
