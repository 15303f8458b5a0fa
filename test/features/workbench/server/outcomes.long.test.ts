// The page reports only what the records show, and its lists find it. With a real server, worker and browser.
import { ApplicationFailure } from '@temporalio/common';
import type { Locator, Page } from 'playwright-core';
import { z } from 'zod';
import { makeChatId } from '../../../../src/features/workbench/chat-api';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import type { FilterName } from '../../../../src/features/workbench/task-filters';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { agent } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const gates = new Gates();
const declined = new Set(['stolen']);
let canUndo = true;
let receipts = 0;
let mails = 0;

/** Calls the tools that the last user message lists after `use:`, one per answer. */
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
  const asked = messages.findLastIndex(({ role }) => role === 'user');
  const answers = messages.slice(asked).filter(({ role }) => role === 'assistant').length;
  const name = /use:([\w,]+)/.exec(messages[asked]?.text ?? '')?.[1]?.split(',')[answers];
  return name ? { kind: 'answer', toolCalls: [{ name, input: { item: 'lamp' } }] } : 'Done';
});
const input = z.object({ item: z.string() });
const tool = { description: 'Changes something', input, trusted: true, run: () => 'ok' };
const slow = defineAgent({
  name: 'slow',
  description: 'Takes long',
  input,
  output: z.unknown(),
  act: () => gates.pass('slow'),
});
const lead = modelAgent({
  name: 'customer-support-lead',
  description: 'Helps',
  instructions: 'Help.',
  model,
  agents: [slow],
  tools: {
    refund: tool,
    mail: { ...tool, run: () => `mail ${(mails += 1)}` },
    notify: { ...tool, run: () => ({ success: false }), onFailure: 'return' },
    confirm: { ...tool, approval: true },
    charge: {
      ...tool,
      run: () => `receipt ${(receipts += 1)}`,
      compensate: () =>
        canUndo ? undefined : Promise.reject(ApplicationFailure.nonRetryable('The bank is closed')),
    },
  },
});
const check = agent('check', (item) =>
  declined.has(String(item)) ? Promise.reject(ApplicationFailure.nonRetryable('Declined')) : 'ok',
);
const errand = defineTask({
  name: 'errand',
  description: 'Runs the lead, and checks a card',
  input: z.object({ text: z.string(), card: z.string().default('good') }),
  async run({ text, card }, { call }) {
    await call(lead, text);
    return call(check, card);
  },
});
const verify = defineTask({
  name: 'verify',
  description: 'Checks a card',
  input,
  run: ({ item }, { call }) => call(check, item),
});
const { agents, tasks } = defineTeam({ agents: [lead, check], tasks: [errand, verify] });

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
  server = await servePage(api, { port: 0 });
});
beforeEach(() => {
  canUndo = true;
});
afterAll(async () => {
  gates.openAll();
  await server.close();
  await cadre.close();
});

const open = useBrowser();
const visit = (path: string): Promise<Page> => open(server.link().replace('/#', `${path}#`));
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();
const findBadge = (page: Page, text: string): Locator =>
  page.locator('header.head .badge', { hasText: new RegExp(`^.${text}$`) });
const findRow = (page: Page, id: string): Locator => page.locator(`.task-row[href="/tasks/${id}"]`);

/** Waits for the end of a workflow, whatever its outcome. */
const ended = (id: string): Promise<unknown> =>
  cadre.client.temporal.workflow
    .getHandle(id)
    .result()
    .catch(() => undefined);

async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message', { exact: true }).fill(text);
  await press(page, 'Send');
}

async function skipUndo(id: string): Promise<void> {
  const task = cadre.client.task(id);
  for await (const event of task.events({ follow: true }))
    if (event.type === 'compensationFailed') {
      await task.resolve(event.step, 'skip', 'Settled by phone');
      break;
    }
  await ended(id);
}

async function listIds(show: FilterName, search = ''): Promise<string[]> {
  return (await api.tasks({ show, search, limit: 50 })).tasks.map(({ id }) => id).sort();
}

browserTest('a reused result and a reported failure are not shown as writes', async () => {
  const task = await cadre.client.start(
    'errand',
    { text: 'use:notify,refund,refund,refund' },
    { id: 'repeats' },
  );
  for await (const part of task.parts())
    if (part.type === 'question') await task.answer(part.step, 'no', { hash: part.hash });
  const page = await visit('/tasks/repeats');
  await page.getByText('refund: 1 done, 1 reused, 1 refused').first().waitFor();
  await page.getByRole('tab', { name: 'Timeline' }).click();
  await page.getByText('not run, got an earlier result').waitFor();
  expect(await page.locator('.what.of-tool').allInnerTexts()).toEqual([
    '✕ tool notify',
    '✓ tool refund',
    '– tool refund',
    '– tool refund',
  ]);
});

browserTest('a cost table breaks no name within a word', async () => {
  await (
    await cadre.client.start('errand', { text: 'Hi' }, { id: 'plain', tenant: 'northwind_traders' })
  ).result();
  for (const path of ['/tasks/plain', '/team']) {
    const page = await visit(path);
    await page.locator('.costs tbody th', { hasText: 'gpt-6-luna' }).first().waitFor();
    const broken = await page.evaluate(`[...document.querySelectorAll('.costs tbody th')].flatMap((cell) => {
      const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
      const words = [];
      while (texts.nextNode())
        for (const { 0: word, index } of texts.currentNode.data.matchAll(/\\S+/g)) {
          const range = new Range();
          range.setStart(texts.currentNode, index);
          range.setEnd(texts.currentNode, index + word.length);
          if (range.getClientRects().length > 1) words.push(word);
        }
      return words;
    })`);
    expect(broken).toEqual([]);
  }
  await (await visit('/team')).getByText('The knowledge of a tenant or a user is separate').waitFor();
});

browserTest('the page and the list say whether a task was undone fully or in part', async () => {
  await cadre.client.start('errand', { text: 'use:charge', card: 'stolen' }, { id: 'failed-fully' });
  await cadre.client.start('errand', { text: 'use:charge' }, { id: 'taken-back' });
  await Promise.all([ended('failed-fully'), ended('taken-back')]);
  canUndo = false;
  await cadre.client.start('errand', { text: 'use:charge', card: 'stolen' }, { id: 'failed-partly' });
  await skipUndo('failed-partly');
  await skipUndo((await api.undo({ id: 'taken-back' })).id);
  const labels = {
    'failed-fully': 'failed and undone',
    'failed-partly': 'failed and partly undone',
    'taken-back': 'partly undone',
    'taken-back.resume': 'partly undone',
  };
  for (const [id, label] of Object.entries(labels)) {
    const page = await visit(`/tasks/${id}`);
    await findBadge(page, label).waitFor();
    if (label.includes('partly')) await page.getByText(/These effects stay.*charge/).waitFor();
    await page.getByRole('link', { name: 'Tasks', exact: true }).first().click();
    await findRow(page, id)
      .locator('.badge', { hasText: new RegExp(`^.${label}$`) })
      .waitFor();
  }
  expect(await listIds('undone')).toEqual(Object.keys(labels));
  expect(await listIds('completed', 'charge')).toEqual([]);
});

browserTest('a stopped call has one state, and is not called refused', async () => {
  const task = await cadre.client.start('errand', { text: 'use:slow' }, { id: 'stopped' });
  const page = await visit('/tasks/stopped');
  await page.locator('.team-list button', { hasText: 'slow' }).last().click();
  const panel = page.locator('.panel');
  await panel.getByText('Attempt 1').waitFor();
  await task.cancel({ step: new URL(page.url()).searchParams.get('step') ?? '' });
  await panel.locator('header .badge', { hasText: 'is stopping' }).waitFor();
  expect(await panel.innerText()).not.toMatch(/running|attempt/i);
  gates.open('slow');
  await page.getByText('had a call of slow that a person stopped').waitFor();
  await page.getByText('slow: 1 stopped').first().waitFor();
  expect(await page.locator('main').innerText()).not.toContain('refused');
  await until(async () => (await listIds('warnings')).includes('stopped'));
});

browserTest(
  'a fork counts the calls that will follow, and its first difference is the changed output',
  async () => {
    const task = await cadre.client.start('errand', { text: 'use:charge' }, { id: 'original' });
    await task.result();
    const page = await visit('/tasks/original');
    await findBadge(page, 'completed').waitFor();
    let number = 0;
    for await (const event of task.events()) if (event.type === 'stepSuspended') number ||= event.number;
    await page.getByRole('slider').fill(String(number));
    await press(page, 'Fork from here');
    await page.getByText('Runs 4 steps if it makes the same calls as this task').waitFor();
    await press(page, 'Start the fork');
    await page.waitForURL(/fork-1/);
    const fork = cadre.client.task('original.fork-1');
    await page.goto('about:blank');
    for await (const part of fork.parts())
      if (part.type === 'question') await fork.answer(part.step, 'yes', { hash: part.hash });
    await visit(`/tasks/${fork.id}`);
    await findBadge(page, 'completed').waitFor();
    await page.getByRole('tab', { name: 'Compare' }).click();
    await page.getByText('Differences at the end').waitFor();
    await page
      .getByText(`receipt ${receipts - 1}`)
      .first()
      .waitFor();
    expect(await page.locator('.compare').innerText()).not.toContain('toolCallId');
    const first = page.getByRole('region', { name: 'First difference' });
    expect(await first.innerText()).toMatch(
      new RegExp(`output[^]*receipt ${receipts - 1}[^]*receipt ${receipts}`),
    );
  },
);

browserTest('a chat names the effects that stay, and follows a retried undo', async () => {
  canUndo = false;
  const page = await visit(`/chat/${makeChatId(lead.name)}`);
  await say(page, 'use:mail,charge,confirm');
  await page.getByRole('article').waitFor();
  await press(page, 'Stop');
  const effects = page.getByRole('note');
  await effects.getByText(/^charge\(/).waitFor();
  await page.getByRole('button', { name: 'Try again' }).waitFor();
  canUndo = true;
  await page.getByRole('button', { name: 'Try again' }).click();
  await page.getByText('(undone)').waitFor();
  await effects.getByText('Effects of this answer that stay').waitFor();
  expect(await effects.locator('li').allInnerTexts()).toEqual([expect.stringMatching(/^mail\(.*lamp/)]);

  await say(page, 'use:refund,charge');
  await page.getByText('Done', { exact: true }).waitFor();
  await page.getByLabel('Undo the turns').check();
  await page.getByRole('button', { name: 'Answer again' }).waitFor();
  await page.getByRole('button', { name: 'Edit' }).last().click();
  await say(page, 'Never mind');
  const replaced = effects.filter({ hasText: 'Effects of a replaced answer that stay' });
  await until(async () => (await replaced.locator('li').count()) === 1);
  expect(await replaced.locator('li').innerText()).toMatch(/^refund\(/);
});

browserTest(
  'a write before a question is named after Stop, and a new answer does not repeat it',
  async () => {
    const page = await visit(`/chat/${makeChatId(lead.name)}`);
    await say(page, 'use:mail,confirm');
    await page.getByRole('article').waitFor();
    await press(page, 'Stop');
    await page
      .getByRole('note')
      .getByText(/^mail\(/)
      .waitFor();
    const before = mails;
    await press(page, 'Answer again');
    await page.getByRole('article').getByText('confirm').first().waitFor();
    expect(mails).toBe(before);
  },
);

browserTest('Threads shows tenants and owners, and filters by them', async () => {
  for (const [owner, tenant] of [
    ['ada', 'acme'],
    ['bob', 'acme'],
    ['bob', 'globex'],
  ] as const) {
    const thread = cadre.client.thread(`${owner}-${tenant}`, { agent: lead.name, owner, tenant });
    await (await thread.send('Hi')).result();
  }
  const page = await visit('/threads');
  const rows = page.locator('.task-row');
  await page.getByLabel('Tenant').fill('acme');
  await until(async () => (await rows.count()) === 2);
  await page.getByLabel('Owner').fill('bob');
  await until(async () => (await rows.count()) === 1);
  expect(await rows.innerText()).toMatch(/owner bob\s+tenant acme\s+bob-acme/);
});

browserTest('a search finds a late field of an input, and Back returns to the same row', async () => {
  await cadre.client.start('errand', { text: 'long '.repeat(1000), card: 'visa-4242' }, { id: 'long' });
  await until(async () => (await listIds('all', 'visa-4242')).join() === 'long');
  const ids = Array.from({ length: 15 }, (_, index) => `scroll-${index}`);
  for (const id of ids) await cadre.client.start('verify', { item: id }, { id });
  await Promise.all(ids.map(ended));
  await until(async () => (await listIds('completed', 'scroll-')).length === ids.length);
  const page = await visit('/');
  const last = page.locator('.task-row').last();
  await last.scrollIntoViewIfNeeded();
  const top = await page.evaluate<number>('scrollY');
  expect(top).toBeGreaterThan(100);
  await last.click();
  await page.getByRole('slider').waitFor();
  await page.goBack();
  await until(async () => (await page.evaluate<number>('scrollY')) === top);
});

browserTest('after a retry, the failed rows of a batch start at their first page', async () => {
  const rows = Array.from({ length: 56 }, (_, index) => ({ item: `card ${index + 1}` }));
  for (const { item } of rows) declined.add(item);
  const { id } = await cadre.client.batch({ task: 'verify', rows });
  await ended(id);
  const page = await visit(`/tasks/${id}`);
  await press(page, 'Failed (56)');
  await page.getByRole('region', { name: 'Rows' }).and(page.locator('[aria-busy=false]')).waitFor();
  await press(page, 'Next');
  await page.getByRole('link', { name: '56', exact: true }).waitFor();
  for (const { item } of rows.slice(5, -1)) declined.delete(item);
  await press(page, 'Retry failed rows…');
  await press(page, 'Retry');
  await page.getByRole('button', { name: 'Failed (6)' }).waitFor();
  await until(async () => (await page.locator('td.state').count()) === 6);
});
