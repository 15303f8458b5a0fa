// The developer's chat and the buttons that have effects, with a real server, worker and browser.
import { createOpenAI } from '@ai-sdk/openai';
import { ToolLoopAgent } from 'ai';
import type { Page } from 'playwright-core';
import { makeChatId } from '../../../../src/features/workbench/chat-api';
import { readAgentSetup } from '../../../../src/features/workbench/server/agent-setup';
import { modelAgent } from '../../../../src/index';
import { browserTest, useBrowser } from '../../../support/browser';
import {
  TOKEN,
  api,
  bank,
  broken,
  cadre,
  gates,
  input,
  press,
  restartServer,
  say,
  server,
} from './chat-stage';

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

/** Lets the next request of a function reach the server, and drops its response. Returns the id in that response. */
async function loseResponse(page: Page, name: string, button: string): Promise<string> {
  let id = '';
  await page.route(
    `**/api/${name}`,
    async (route) => {
      ({ id } = (await (await route.fetch()).json()) as { id: string });
      await route.abort();
    },
    { times: 1 },
  );
  await press(page, button);
  await page.getByText('PageServerGone').waitFor();
  return id;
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

  test('a draft keeps its context through Back and a reload, and the refund runs for it', async () => {
    const page = await visit('/chat');
    await page.getByLabel('Context').fill('{ "user": "ada" }');
    await say(page, 'Hi');
    await page.getByText('Echo: Hi').waitFor();
    await page.getByLabel('Context').fill('{ "user": 12345678901234567891 }');
    await page.getByText('would become 12345678901234567000').waitFor();
    await page.getByLabel('Context').fill('{ "user": "bob" }');
    await page.getByLabel('Message', { exact: true }).fill('call refund lamp');
    await page.getByRole('link', { name: 'Threads' }).click();
    await page.goBack();
    // Another tab types its own context.
    await page.evaluate(`localStorage.setItem('cadre.context.${cadre.client.cadre}', '{ "user": "cleo" }')`);
    await page.reload();
    await press(page, 'Send');
    await press(page, 'Approve');
    await page.getByText('Result: refunded lamp').waitFor();
    expect(bank).toEqual(['refund lamp {"user":"bob"}']);
  });

  test('a new answer sends the exact text, which the page shows with visible characters', async () => {
    const page = await visit('/chat');
    await say(page, '\u001b[31mred\u202e');
    await page.getByText('Echo: [U+001B][31mred[U+202E]').waitFor();
    await page.reload();
    const sent = page.waitForRequest((request) => request.url().endsWith('/api/chat'));
    await press(page, 'Answer again');
    expect((await sent).postDataJSON()).toMatchObject({
      messages: [{ parts: [{ text: '\u001b[31mred\u202e' }] }],
    });
  });

  test('a button that has moved under the pointer takes no click, and a double click counts once', async () => {
    for (const item of ['lamp', 'desk', 'sofa']) {
      const steps = [{ id: 'pay', agent: 'pricer', instruction: '', input: { item }, approval: {} }];
      await cadre.client.start({ goal: `Pay the ${item}`, plan: { steps } });
    }
    const answer = jest.spyOn(api, 'answer');
    const page = await visit('/inbox');
    const approve = page.getByRole('button', { name: 'Approve', disabled: false });
    const refuse = page.getByRole('button', { name: 'Refuse', disabled: false });
    const note = page.getByText('the click did not count');
    await approve.nth(2).waitFor();
    await approve.first().hover({ position: { x: 20, y: 10 } });
    // Another person answers the first card.
    await cadre.client.answer((await api.inbox({})).cards[0] as never, 'yes');
    await page.getByRole('article').nth(2).waitFor({ state: 'detached' });
    // A hand shakes between two clicks.
    await approve.first().click({ position: { x: 22, y: 11 } });
    await note.waitFor();
    await approve.first().hover({ position: { x: 40, y: 10 } });
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await refuse.first().click();
    await page.getByRole('article').nth(1).waitFor({ state: 'detached' });
    await refuse.click();
    await page.getByText('Nothing waits for a person.').waitFor();
    expect(answer.mock.calls.map(([request]) => request.answer)).toEqual(['no', 'no']);
  });

  test('a start whose response is lost starts one task, also after a restart of the server', async () => {
    const page = await visit('/new/order', /ERR_/);
    const id = await loseResponse(page, 'start', 'Start');
    await restartServer(server.port);
    await press(page, 'Start');
    await page.waitForURL(/\/tasks\//);
    expect(id).toMatch(/^order-/);
    expect(new URL(page.url()).pathname).toBe(`/tasks/${id}`);
  });

  test('a fork whose response is lost starts one task', async () => {
    const task = await cadre.client.start('price', { item: 'rug' });
    await task.result();
    const page = await visit(`/tasks/${task.id}`, /ERR_/);
    await page.locator('header.head .badge', { hasText: 'completed' }).waitFor();
    for await (const { type, number } of task.log.events())
      if (type === 'planned') await page.getByRole('slider').fill(String(number));
    await press(page, 'Fork from here');
    await loseResponse(page, 'fork', 'Start the fork');
    await press(page, 'Start the fork');
    await page.waitForURL(/\.fork-/);
    expect(new URL(page.url()).pathname).toBe(`/tasks/${task.id}.fork-1`);
  });

  test('a form refuses a number that it cannot read, and keeps a text that was emptied', async () => {
    const start = jest.spyOn(api, 'start');
    const page = await visit('/new/order');
    await page.getByLabel('amount').pressSequentially('1-2');
    await press(page, 'Start');
    await page.getByText('The field "amount" has no valid number').waitFor();
    await page.getByLabel('amount').fill('12');
    await page.getByText('Budget', { exact: true }).click();
    await page.getByLabel('US dollars').pressSequentially('1e');
    await page.getByText('Budget', { exact: true }).click();
    await press(page, 'Start');
    await page.getByText('The field "US dollars" has no valid number').waitFor();
    await page.getByLabel('US dollars').fill('1');
    await page.getByLabel('remark').fill('');
    await press(page, 'Start');
    await page.waitForURL(/\/tasks\//);
    expect(start.mock.calls).toMatchObject([[{ budget: { money: 1 } }, expect.anything()]]);
    expect(await cadre.client.task(page.url().split('/').at(-1) ?? '').result()).toEqual({
      amount: 12,
      remark: '',
    });
  });

  test('a new answer says whether old effects stay, and the choice to undo survives navigation', async () => {
    const page = await visit('/chat');
    await say(page, 'call refund vase');
    await press(page, 'Approve');
    await page.getByText('Old effects stay').waitFor();
    await page.getByLabel('Undo the turns').check();
    await page.getByRole('link', { name: 'Open the task' }).click();
    await page.getByRole('heading', { name: 'call refund vase' }).waitFor();
    await page.goBack();
    await page.getByText('Old effects are undone first').waitFor();
    await press(page, 'Edit');
    await page.getByText('all later ones. Old effects are undone first').waitFor();
    await press(page, 'Answer again');
    await page.getByText('May the tool refund run').waitFor();
    expect(bank).toEqual(['refund vase {}', 'undo vase']);
  });

  test('the failed undo of a stopped turn shows in its chat, its thread and the list of threads', async () => {
    const page = await visit('/chat');
    await say(page, 'call bookVan piano, then call refund piano');
    await page.getByText('May the tool refund run').waitFor();
    await press(page, 'Stop');
    await page.getByText('Stopped', { exact: true }).waitFor();
    // Until its next poll, the page may still have the question of the open turn.
    await page.reload();
    await page.getByRole('button', { name: 'Try again' }).waitFor();
    expect(await page.getByRole('article').innerText()).toContain('the van has left');
    await page.getByRole('link', { name: 'Threads' }).click();
    const row = page.locator('.task-row', { hasText: 'piano' });
    await row.getByText('waits for you').waitFor();
    await row.click();
    await page.getByLabel('Note').fill('Cancelled by phone');
    await page.getByRole('button', { name: 'Skip' }).click();
    await page.getByRole('button', { name: 'Skip' }).waitFor({ state: 'detached' });
  });
});

test('equal messages with one key count once', async () => {
  const task = await cadre.client.start('sign', {});
  const message = { id: task.id, name: 'signed', data: 'Ada', idempotencyKey: 'one' };
  await api.send(message);
  await api.send(message);
  await api.send({ ...message, data: 'Bob' });
  expect(await task.result()).toEqual(['Ada', 'Bob']);
});

test('a task gets the budget of the form', async () => {
  const { id } = await api.start({ task: 'price', input: { item: 'van' }, budget: { tokens: 1 } });
  await expect(cadre.client.task(id).result()).rejects.toMatchObject({ type: 'BudgetReached' });
});
