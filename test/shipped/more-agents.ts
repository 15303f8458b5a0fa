/** Agents and tasks that the test copies into the project of `cadre init --model`. */
import { generateText, stepCountIs } from 'ai';
import { defineAgent, defineTask, file, modelAgent, step } from 'cadre';
import { z } from 'zod';

const nothing = z.object({});
const instructions = 'Call each tool, and return the results.';
const output = z.object({ results: z.array(z.string()) });

const whereAmI = {
  description: 'Returns the name of the function',
  input: nothing,
  effect: 'read',
  run: (): string => `function ${process.env['AWS_LAMBDA_FUNCTION_NAME']}`,
} as const;

/** One model per provider package. */
const MODELS = {
  openai: 'openai/gpt-6-luna',
  anthropic: 'anthropic/claude-haiku-4-5',
  compatible: 'compatible/local',
};

const providerAgents = Object.entries(MODELS).map(([name, model]) =>
  modelAgent({ name, description: name, instructions, model, input: nothing, output, tools: { whereAmI } }),
);

// The variables are absent during the build.
const { MCP_URL = 'http://127.0.0.1', MCP_PROGRAM = 'server.js', HOME = '.' } = process.env;

const mcp = modelAgent({
  name: 'mcp',
  description: 'Uses MCP servers',
  instructions,
  input: nothing,
  output,
  mcp: {
    program: { command: process.execPath, args: [MCP_PROGRAM, HOME], tools: { count: { effect: 'read' } } },
    remote: { url: MCP_URL, tools: { greet: { effect: 'read' } } },
  },
});

/** Sends an effect to the test's service. */
async function post(effect: string): Promise<string> {
  const response = await fetch(String(process.env['EFFECTS_URL']), { method: 'POST', body: effect });
  return response.text();
}

const cashier = defineAgent({
  name: 'cashier',
  description: 'Offers a refund, and pays it after an answer',
  input: nothing,
  output: z.string(),
  async act(_input, { ask, once }) {
    await once('offer', () => post('offered'));
    const { answer } = await ask({ name: 'agree', question: 'Refund?', options: ['yes', 'no'] });
    return once('pay', () => post(`paid after ${answer}`));
  },
});

const booker = defineAgent({
  name: 'booker',
  description: 'Books an item',
  input: z.string(),
  output: z.string(),
  act: (item, { once }) => once('book', () => post(`booked ${item}`)),
  async compensate({ input }, { once }) {
    await once('cancel', () => post(`cancelled ${input}`));
  },
});

const decliner = defineAgent({
  name: 'decliner',
  description: 'Fails',
  input: nothing,
  output: z.string(),
  policy: { retry: { maximumAttempts: 1 } },
  act: () => Promise.reject(new Error('The card is declined')),
});

const reserver = defineAgent({
  name: 'reserver',
  description: 'Reserves a seat',
  input: nothing,
  output: z.string(),
  act: (_input, { once }) => once('reserve', () => post('reserved')).then(() => 'seat 7'),
});

const supervisor = modelAgent({
  name: 'supervisor',
  description: 'Delegates the reservation',
  instructions,
  input: nothing,
  output,
  agents: [{ agent: reserver, allowWritesAfterUntrusted: true }],
});

const foreigner = defineAgent({
  name: 'foreigner',
  description: 'Runs its own tool loop',
  input: nothing,
  output: z.string(),
  async act(_input, { model, tool }) {
    const execute = tool('whoAmI', (_nothing: object, { tenant }) => `tenant ${tenant}`);
    const tools = { whoAmI: { inputSchema: nothing, execute } };
    return (await generateText({ model: model(), prompt: instructions, tools, stopWhen: stepCountIs(2) }))
      .text;
  },
});

const scan = z.object({ scan: file() });
const reader = modelAgent({ name: 'reader', description: 'Reads a scan', instructions, input: scan });

export const agents = [...providerAgents, reader, mcp, foreigner, cashier, booker, decliner, supervisor];

export const tasks = [
  ...[...providerAgents, mcp, foreigner].map((agent) =>
    defineTask({ name: agent.name, description: agent.name, input: nothing, plan: () => step(agent, {}) }),
  ),
  defineTask({
    name: 'read',
    description: 'Reads',
    input: scan,
    run: (input, { call }) => call(reader, input),
  }),
  defineTask({ name: 'refund', description: 'Refunds', input: nothing, plan: () => step(cashier, {}) }),
  defineTask({
    name: 'journey',
    description: 'Books a flight, sleeps, and lets a model delegate',
    input: nothing,
    async run(_input, { call, sleep }) {
      await call(booker, 'flight');
      await sleep('20 seconds');
      return call(supervisor, {});
    },
  }),
];
