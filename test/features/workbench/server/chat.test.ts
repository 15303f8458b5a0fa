// The developer's chat on the page, with a real server, worker and browser.
import { readFileSync } from 'node:fs';
import { createOpenAI } from '@ai-sdk/openai';
import { ApplicationFailure } from '@temporalio/common';
import { ToolLoopAgent } from 'ai';
import type { Page } from 'playwright-core';
import { z } from 'zod';
import { makeChatId } from '../../../../src/features/workbench/chat-api';
import { readAgentSetup } from '../../../../src/features/workbench/server/agent-setup';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { defineTeam, modelAgent } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { checkAccessible } from '../../../support/accessible';
import { agent } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { defineTask } from '../../../../src/activities/tasks/define-task';

const TOKEN = 'the-token-of-the-tests';
const gates = new Gates();
let bank: string[] = [];

/** `call TOOL ITEM` calls a tool. Any other message is repeated. */
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
  const { role, text = '' } = messages.at(-1) ?? {};
  if (role === 'tool') return `Result: ${text}`;
  const [, name, item] = /call (\w+) (\w+)$/.exec(text) ?? [];
  return name
    ? { kind: 'answer', text: 'One moment.', toolCalls: [{ name, input: { item } }] }
    : `Echo: ${text}`;
});
const input = z.object({ item: z.string() });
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
const broken = agent('broken', () => Promise.reject(new Error('the database is gone')), {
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
const { agents, tasks } = defineTeam({ agents: [support, broken, pricer], tasks: [price] });

let cadre: ServerCadre;
let api: TeamApi;
let server: PageServer;

beforeAll(async () => {
  cadre = await startServerCadre(agents, { tasks });
  api = new TeamApi(cadre.client, {
    info: { version: '1', user: 'ada' },
    tasks,
    agents: () => agents,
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

function post(body: object, token = TOKEN): Promise<Response> {
  return fetch(new URL('/api/chat', server.link()), {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify({
      ...body,
      messages: [{ id: 'one', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }],
    }),
  });
}

test('every path of the chat needs the token', async () => {
  const id = makeChatId('support');
  expect((await post({ id }, 'wrong')).status).toBe(401);
  for (const method of ['GET', 'DELETE'])
    expect((await fetch(new URL(`/api/chat/${id}/stream`, server.link()), { method })).status).toBe(401);
});

test("a chat with the id of a user's thread has a separate thread", async () => {
  const id = makeChatId('support');
  const thread = cadre.client.thread(id);
  await thread.append([{ id: 'own', role: 'user', parts: [{ type: 'text', text: 'Private' }] }]);
  await (await post({ id, thread: id })).text();
  expect(await thread.messages()).toMatchObject([{ text: 'Private' }]);
  expect(await cadre.client.thread(`cadre-ui/${id}`).messages()).toMatchObject([
    { text: 'Hi' },
    { text: 'Echo: Hi' },
  ]);
  expect((await post({ id: 'ada/monday' })).status).toBe(400);
});

test("the list of budgets names a thread's account", async () => {
  const turn = await cadre.client.thread('limited', { agent: 'support', budget: { calls: 5 } }).send('Hi');
  await turn.result();
  expect(await api.budgets({ tasks: 20 })).toMatchObject([{ thread: { id: 'limited' } }]);
});

test('the setup of an agent has no secrets', () => {
  const secretive = modelAgent({
    name: 'secretive',
    description: 'Has secrets',
    instructions: () => 'secret',
    model: [createOpenAI({ apiKey: 'secret' })('gpt-6-luna'), 'openai/gpt-6-luna'],
    providerOptions: { openai: { user: 'secret' } },
    mcp: {
      shop: { url: 'http://127.0.0.1/secret', headers: () => ({ authorization: 'secret' }), tools: 'all' },
    },
    agents: [broken],
  });
  const setup = readAgentSetup(secretive);
  expect(setup).toMatchObject({ instructions: null, tools: [{ name: 'broken' }], servers: ['shop'] });
  expect(JSON.stringify(setup)).not.toContain('secret');
});

test('the setup of a ToolLoopAgent is read from its settings', () => {
  const loop = new ToolLoopAgent({
    model: createOpenAI({ apiKey: 'secret' })('gpt-6-luna'),
    instructions: { role: 'system', content: 'Count.' },
    headers: { authorization: 'secret' },
    tools: { countItems: { description: 'Counts', inputSchema: input, execute: () => 1 } },
  });
  const rights = { countItems: { effect: 'read' } } as const;
  expect(readAgentSetup(modelAgent({ name: 'loop', description: 'Counts', agent: loop, rights }))).toEqual({
    models: ['openai/gpt-6-luna'],
    instructions: 'Count.',
    isPrepared: false,
    tools: [{ name: 'countItems', description: 'Counts' }],
    servers: [],
  });
});

test('an error of the handler itself reaches the developer', async () => {
  expect(await (await post({ id: makeChatId('no name') })).text()).toMatch(/^NameInvalid: .*no name/);
});

async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message', { exact: true }).fill(text);
  await press(page, 'Send');
}

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

(browserTest === test ? describe : describe.skip)('in a browser', () => {
  const open = useBrowser();
  const visit = (path: string, expected?: RegExp): Promise<Page> =>
    open(server.link().replace('/#', `${path}#`), expected && { expected });

  test('an approval survives a reload, and the tool gets the typed context', async () => {
    const page = await visit('/chat');
    await page.getByLabel('Context').fill('{ user: 1 }');
    await page.getByText('The context must be a JSON object').waitFor();
    await page.getByLabel('Context').fill('{ "user": "bob" }');
    await say(page, 'call refund lamp');
    await page.getByText('May the tool refund run').waitFor();
    await page.reload();
    await press(page, 'Approve');
    await page.getByText('Result: refunded lamp').waitFor();
    expect(bank).toEqual(['refund lamp {"user":"bob"}']);
    await page.getByText('**paid** <b>back</b>').waitFor();
    await page.reload();
    await page.getByText('**paid** <b>back</b>').waitFor();
    expect(await page.locator('.agent-facts').innerText()).toMatch(/gpt-6-luna[^]*Help\.[^]*bookVan/);
    await page.getByRole('link', { name: 'Open the task' }).click();
    await page.getByRole('heading', { name: 'call refund lamp' }).waitFor();
  });

  test('a chat keeps its tenant, and shows a dropped image', async () => {
    const page = await visit('/chat');
    await page.getByLabel('Tenant').fill('acme');
    await page.evaluate(`(async () => {
      const canvas = new OffscreenCanvas(40, 30);
      canvas.getContext('2d').fillRect(0, 0, 40, 30);
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([await canvas.convertToBlob()], 'desk.png', { type: 'image/png' }));
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    })()`);
    await page.getByLabel('Remove desk.png').waitFor();
    await say(page, 'See this');
    await page.getByRole('img', { name: 'desk.png' }).waitFor();
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    await page.getByLabel('Tenant').fill('');
    await page.reload();
    await page.getByRole('img', { name: 'desk.png' }).waitFor();
    expect(await page.getByLabel('Tenant').inputValue()).toBe('acme');
    await (await visit('/?tenant=acme')).getByText('See this').waitFor();
  });

  test('the failed undo of a replaced turn is decided in the chat', async () => {
    const page = await visit('/chat');
    await say(page, 'call bookVan sofa');
    await page.getByRole('checkbox').check();
    await press(page, 'Answer again');
    await page.getByText('the van has left').waitFor();
    expect(await api.parkedUndos({ key: 'of another thread' })).toEqual([]);
    await page.getByLabel('Note').fill('Cancelled by phone');
    await page.getByRole('button', { name: 'Skip' }).click();
    await page.getByText('the van has left').waitFor({ state: 'detached' });
    await page.getByText('Result: booked').waitFor();
    await page.getByRole('link', { name: 'Open the task' }).click();
    await page.getByText('answer.bookVan').first().waitFor();
    for (const name of ['Log', 'Undo']) {
      await page.getByText(name, { exact: true }).click();
      await page.getByText('answer.bookVan').first().waitFor();
      expect(await page.locator('main').innerText()).not.toContain('book-van');
    }
  });

  test('an answer continues after a reload and a restart of the server', async () => {
    const page = await visit('/chat', /ERR_/);
    await say(page, 'call find desk');
    await page.getByText('Calling find').waitFor();
    await page.getByText('in the cellar').waitFor();
    await page.reload();
    await page.getByText('Calling find').waitFor();
    await server.close();
    server = await servePage(api, { port: Number(new URL(page.url()).port), token: TOKEN });
    gates.open('desk');
    await page.getByText('Result: found desk').waitFor();
    expect(await page.getByText('One moment.').count()).toBe(1);
  });

  test('an edit undoes its turn on request, and Stop ends a turn', async () => {
    const page = await visit('/chat');
    await say(page, 'call refund sofa');
    await press(page, 'Approve');
    await page.getByLabel('Undo the turns').check();
    await page.getByText('Result: refunded sofa').waitFor();
    await press(page, 'Edit');
    await say(page, 'call refund bed');
    await page.getByText('May the tool refund run').waitFor();
    await checkAccessible(page);
    await press(page, 'Stop');
    await page.getByText('Stopped').waitFor();
    expect(bank).toEqual(['refund sofa {}', 'undo sofa']);
    await press(page, 'Answer again');
    await page.getByText('May the tool refund run').waitFor();
    await say(page, 'Never mind');
    await page.getByText('Refused refund').waitFor();
    expect(await page.locator('.chat > li').count()).toBe(4);
  });

  test("the developer answers a tool's question and a browser tool", async () => {
    const page = await visit('/chat');
    await say(page, 'call paint wall');
    await press(page, 'blue');
    await page.getByText('Result: blue').waitFor();
    await say(page, 'call locate me');
    await page.getByLabel('Output as JSON').fill('"Oslo"');
    await press(page, 'Return the output');
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    expect(await page.locator('.chat > li').last().innerText()).toMatch(/Result:[^]*Oslo/);
  });

  test('an earlier chat has its files and context, and a refused message stays in the field', async () => {
    const page = await visit('/chat', /413/);
    const attach = async (name: string, buffer: Buffer): Promise<void> => {
      await page.locator('[type=file]').setInputFiles({ name, mimeType: 'text/plain', buffer });
      await page.getByLabel(`Remove ${name}`).waitFor();
    };
    await page.getByLabel('Context').fill('{"user":"cleo"}');
    await attach('large.txt', Buffer.alloc(8_000_000, 'a'));
    await say(page, 'Read this');
    await page.getByText('The message failed.').waitFor();
    await press(page, 'Remove large.txt');
    await attach('note.txt', Buffer.from('a note'));
    await press(page, 'Send');
    await page.getByText('Echo:').waitFor();
    await press(page, 'New chat');
    await page.getByLabel('Context').fill('');
    await page.getByRole('link', { name: 'Read this' }).click();
    await press(page, 'Answer again');
    await page.getByText('Echo:').waitFor();
    await page.reload();
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, '↓ note.txt')]);
    expect(readFileSync(await download.path(), 'utf8')).toBe('a note');
    expect(await page.getByLabel('Context').inputValue()).toContain('cleo');
  });

  test('a failed turn shows its error, and an agent that cannot chat says why', async () => {
    const page = await visit('/chat/broken');
    await say(page, 'Hello');
    await page.getByText('the database is gone').waitFor();
    await page.reload();
    await page.getByText('the database is gone').waitFor();
    expect(await page.getByRole('alert').innerText()).toMatch(/^Error the database is gone/);
    await page.getByText('The context of this message was empty').waitFor();
    await page.getByLabel('Context').fill('{"user":"bob"}');
    await press(page, 'Answer again');
    await page.getByText('The context of this message was empty').waitFor({ state: 'detached' });
    await page.getByText('the database is gone').waitFor();
    expect(await page.getByText('The context of this message was empty').count()).toBe(0);
    expect(await page.getByRole('option').allInnerTexts()).toEqual([
      'support',
      'broken',
      'pricer (cannot chat)',
    ]);
    await page.getByLabel('Agent', { exact: true }).selectOption('pricer');
    await page.getByText('Let the schema accept a string').waitFor();
    await page.getByText('A function returns them').waitFor();
  });

  test("a user's thread shows its question, and takes the answer", async () => {
    const turn = await cadre.client.thread('bob/monday', { agent: 'support' }).send('call refund rug');
    const { threads } = await api.threads({ id: 'bob/monday', limit: 1 });
    const page = await visit(`/threads/${threads[0]?.key}`);
    await page.getByRole('heading', { name: 'call refund rug' }).waitFor();
    await page.getByRole('list', { name: 'Messages' }).getByRole('button', { name: 'yes' }).click();
    expect(await turn.result()).toBe('Result: refunded rug');
  });
});

test('a task gets the budget of the form', async () => {
  const { id } = await api.start({ task: 'price', input: { item: 'van' }, budget: { tokens: 1 } });
  await expect(cadre.client.task(id).result()).rejects.toMatchObject({ type: 'BudgetReached' });
});
