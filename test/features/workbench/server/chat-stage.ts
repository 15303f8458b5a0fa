// Starts a team and its workbench for the test file that imports it.
import { ApplicationFailure } from '@temporalio/common';
import type { Page } from 'playwright-core';
import { z } from 'zod';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { listMembers } from '../../../../src/features/workbench/cli/team-members';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { defineTeam, file, modelAgent } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { agent } from '../../../support/agents';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { defineTask } from '../../../../src/activities/tasks/define-task';

export const TOKEN = 'the-token-of-the-tests';
export const gates = new Gates();
export let bank: string[] = [];

/** `call TOOL ITEM` calls a tool, and `, then call TOOL ITEM` a further one. `unsupported` is refused. Any other message is repeated. */
export const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
  const { role, text = '' } = messages.at(-1) ?? {};
  if (text === 'unsupported') return { kind: 'error', status: 400, message: 'Unsupported content' };
  const asked = messages.findLastIndex((message) => message.role === 'user');
  const done = messages.slice(asked).filter((message) => message.role === 'tool').length;
  const calls = [...(messages[asked]?.text ?? '').matchAll(/call (\w+) (\w+)(?=, then call|$)/g)];
  const [, name, item] = calls[done] ?? [];
  if (name) return { kind: 'answer', text: 'One moment.', toolCalls: [{ name, input: { item } }] };
  return role === 'tool' ? `Result: ${text}` : `Echo: ${text}`;
});
export const input = z.object({ item: z.string() });
const support = modelAgent({
  name: 'support',
  description: 'Helps customers',
  instructions: 'Help.',
  model,
  tools: {
    refund: {
      description: 'Refunds an item',
      input,
      approval: true,
      trusted: true,
      run: ({ item }, { context, stream }) => {
        stream({ type: 'data-receipt', data: { note: '**paid** <b>back</b>' } });
        bank.push(`refund ${item} ${JSON.stringify(context)}`);
        return `refunded ${item}`;
      },
      compensate: ({ input: { item } }) => void bank.push(`undo ${item}`),
    },
    bookVan: {
      description: 'Books a van',
      input,
      trusted: true,
      run: () => 'booked',
      compensate: () => Promise.reject(ApplicationFailure.nonRetryable('the van has left')),
    },
    find: {
      description: 'Finds an item',
      input,
      effect: 'read',
      trusted: true,
      run: async ({ item }, { stream }) => {
        stream({ type: 'data-progress', data: 'in the cellar', transient: true });
        await gates.pass(item);
        return `found ${item}`;
      },
    },
    paint: {
      description: 'Asks for a colour',
      input,
      effect: 'read',
      trusted: true,
      run: async (_input, { ask }) =>
        (await ask({ name: 'colour', question: 'Which colour?', options: ['red', 'blue'] })).answer,
    },
    locate: { description: 'Runs in the browser', input, effect: 'read' },
  },
});
export const broken = agent('broken', () => Promise.reject(new Error('the database is gone')), {
  policy: { retry: { maximumAttempts: 1 } },
});
const pricer = modelAgent({
  name: 'pricer',
  description: 'Prices',
  instructions: () => 'Price.',
  model,
  input,
});
const price = defineTask({
  name: 'price',
  description: 'Prices',
  input,
  run: (given, { call }) => call(pricer, given),
});
const order = defineTask({
  name: 'order',
  description: 'Returns its input',
  input: z.object({ amount: z.number().optional(), remark: z.string().default('urgent') }),
  run: async (given) => given,
});
const sign = defineTask({
  name: 'sign',
  description: 'Returns two signatures',
  input: z.object({}),
  run: async (_given, { receive }) => [await receive('signed'), await receive('signed')],
});
const ship = defineTask({
  name: 'ship',
  description: 'Returns its input',
  input: z.object({
    extras: z.array(z.string()),
    zip: z.string().nullable(),
    floor: z.number().nullable(),
    size: z.object({ kilos: z.number() }),
    label: file().optional(),
  }),
  run: async (given) => given,
});
const { agents, tasks } = defineTeam({
  agents: [support, broken, pricer],
  tasks: [price, order, sign, ship],
});

export let cadre: ServerCadre;
export let api: TeamApi;
export let server: PageServer;

beforeAll(async () => {
  cadre = await startServerCadre(agents, { tasks });
  api = new TeamApi(cadre.client, {
    info: { version: '1', user: 'ada' },
    tasks,
    agents: () => agents,
    members: async () => listMembers(agents),
    checkGoal: () => Promise.resolve(),
    webUi: () => undefined,
  });
  server = await servePage(api, { port: 0, token: TOKEN });
});
beforeEach(() => {
  bank = [];
});
afterAll(async () => {
  gates.openAll();
  await server.close();
  await cadre.close();
});

export async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message', { exact: true }).fill(text);
  await press(page, 'Send');
}

export function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

export async function restartServer(port: number): Promise<void> {
  await server.close();
  server = await servePage(api, { port, token: TOKEN });
}
