// The developer's chat on the page, with a real server, worker and browser.
import { createOpenAI } from '@ai-sdk/openai';
import { ToolLoopAgent } from 'ai';
import type { Page } from 'playwright-core';
import { makeChatId } from '../../../../src/features/workbench/chat-api';
import { readAgentSetup } from '../../../../src/features/workbench/server/agent-setup';
import { modelAgent } from '../../../../src/index';
import { browserTest, useBrowser } from '../../../support/browser';
import { TOKEN, api, bank, broken, cadre, gates, input, press, say, server } from './chat-stage';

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

test('the members of the team need the token', async () => {
  const response = await fetch(new URL('/api/members', server.link()), { method: 'POST', body: '{}' });
  expect(response.status).toBe(401);
  expect(await response.text()).not.toContain('Help.');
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

(browserTest === test ? describe : describe.skip)('in a browser', () => {
  const open = useBrowser();
  const visit = (path: string, expected?: RegExp): Promise<Page> =>
    open(server.link().replace('/#', `${path}#`), expected && { expected });

  test("the team's graph works with the keyboard, and shows an agent's definition", async () => {
    const page = await visit('/team');
    const panel = page.getByRole('region', { name: 'Selected member' });
    await panel.getByText('refund before each call').waitFor();
    await page.locator('[data-step="support"]').press('ArrowRight');
    await panel.getByRole('heading', { name: 'broken' }).waitFor();
    expect(await page.locator(':focus').getAttribute('data-step')).toBe('broken');
    expect(new URL(page.url()).search).toBe('?agent=broken');
  });

  test('a message that is sent during an answer follows that answer', async () => {
    const page = await visit('/chat');
    await say(page, 'call find lamp');
    await page.getByText('Calling find').waitFor();
    await say(page, 'Thank you');
    await page.getByText('Waiting for its turn: Thank you').waitFor();
    gates.open('lamp');
    await page.getByText('Echo: Thank you').waitFor();
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    const texts = ['call find lamp', 'Result: found lamp', 'Thank you', 'Echo: Thank you'];
    expect(await page.locator('.chat > li').allInnerTexts()).toEqual(
      texts.map((text) => expect.stringContaining(text)),
    );
    expect(await page.getByText('Waiting for its turn').count()).toBe(0);
  });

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
});

test('a task gets the budget of the form', async () => {
  const { id } = await api.start({ task: 'price', input: { item: 'van' }, budget: { tokens: 1 } });
  await expect(cadre.client.task(id).result()).rejects.toMatchObject({ type: 'BudgetReached' });
});
