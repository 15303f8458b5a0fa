// The views show the recorded state of tasks, rows, calls and knowledge, with a real server, worker and browser.
import { randomUUID } from 'node:crypto';
import { ApplicationFailure } from '@temporalio/common';
import type { Page } from 'playwright-core';
import { z } from 'zod';
import { flatSpans } from '../../../../src/core/timeline/span';
import { makeChatId } from '../../../../src/features/workbench/chat-api';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { spanOutcome } from '../../../../src/format/timeline';
import { defineTask, defineTeam, modelAgent } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { agent, step } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const input = z.object({ item: z.string() });
const declined = new Set<string>();
let isHanging = false;

/** Calls the tool that the message names, and then answers. It never answers the message `hang`. */
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
  isHanging = messages.at(-1)?.text === 'hang';
  if (isHanging) return new Promise<never>(() => undefined);
  const name = /book|refund|mail/.exec(messages.findLast(({ role }) => role === 'user')?.text ?? '')?.[0];
  if (name === undefined || messages.at(-1)?.role === 'tool') return 'Done';
  return { kind: 'answer', text: '', toolCalls: [{ name, input: { item: 'lamp' } }] };
});
const tool = { description: 'Changes something', input, trusted: true, run: () => 'ok' };
const lead = modelAgent({
  name: 'lead',
  description: 'Helps',
  instructions: 'Help.',
  model,
  tools: {
    book: { ...tool, compensate: () => undefined },
    refund: { ...tool, approval: true },
    mail: tool,
  },
});
const butler = modelAgent({
  name: 'butler',
  description: 'Remembers',
  instructions: 'Remember.',
  model,
  memory: { per: 'user.id' },
});
const check = agent('check', (item) =>
  declined.has(String(item)) ? Promise.reject(ApplicationFailure.nonRetryable('The card was stolen')) : 'ok',
);
const scout = agent('scout', (_input, { knowledge }) => {
  for (let index = 1; index <= 34; index += 1) knowledge.set('findings').add(`trace ${index}`);
});
const critic = agent('critic', (_input, { knowledge }) => knowledge.set('findings').add('a doubt'));
const errand = defineTask({
  name: 'errand',
  description: 'Runs the lead',
  input,
  async run({ item }, { call }) {
    await call(lead, item);
    return call(check, item);
  },
});
const { agents, tasks } = defineTeam({ agents: [lead, butler, check, scout, critic], tasks: [errand] });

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
afterAll(async () => {
  await server.close();
  await cadre.close();
});

/** Waits for the end of a workflow, whatever its outcome. */
const ended = (id: string): Promise<unknown> =>
  cadre.client.temporal.workflow
    .getHandle(id)
    .result()
    .catch(() => undefined);

async function runErrand(id: string, item: string): Promise<void> {
  await cadre.client.start('errand', { item }, { id });
  await ended(id);
}

async function findPlanned(id: string): Promise<{ number: number }> {
  for await (const { type, number } of cadre.client.task(id).events())
    if (type === 'planned') return { number };
  throw new Error(`${id} has no plan`);
}

const startApproval = (id: string): Promise<unknown> =>
  cadre.client.startSaga({ name: id, steps: [{ ...step('pay', 'check'), approval: {} }] }, { id });

test('a batch with failed rows counts as failed, and keeps its cost after a retry', async () => {
  const id = randomUUID();
  declined.add('second');
  const rows = [{ item: 'book one' }, { item: 'second' }];
  await cadre.client.batch({ task: 'errand', id, rows });
  await ended(id);
  const list = async (show: 'failed' | 'ended') => (await api.tasks({ show, limit: 1 })).tasks[0];
  await until(async () => (await list('failed'))?.id === id);
  const { usage, agents: names } = (await list('failed')) ?? {};
  expect(names).toEqual(['lead']);

  declined.clear();
  await api.retry({ id });
  await ended(id);
  await until(async () => (await list('ended'))?.rows?.completed === 2);
  expect(await list('ended')).toMatchObject({ usage, agents: names });
  expect(await list('failed')).toBeUndefined();
});

test('the table and the download of an undone batch mark the rows that were undone', async () => {
  const id = randomUUID();
  await cadre.client.batch({ task: 'errand', id, rows: [{ item: 'book' }, { item: 'nothing' }] });
  await ended(id);
  await ended((await api.undo({ id })).id);
  const readUndos = async () => (await api.rows({ id })).rows.map(({ undo }) => undo);
  await until(async () => (await readUndos())[0] === 'done');
  expect(await readUndos()).toEqual(['done', undefined]);
  expect(await api.task({ id: `${id}.row-1` })).toMatchObject({ undo: { status: 'done' } });
  let csv = '';
  for await (const item of api.results({ id, format: 'csv' }, new AbortController().signal))
    if (item.kind === 'piece') csv += item.text;
  expect(csv).toMatch(/,undo\r\nbook,.*,undone\r\nnothing,.*,\r\n$/);
});

test('the preview of a fork warns only of effects that were not undone', async () => {
  const preview = async (item: string): Promise<readonly string[]> => {
    declined.add(item);
    await runErrand(item, item);
    return (await api.forkPreview({ id: item, ...(await findPlanned(item)) })).repeated;
  };
  expect(await preview('booking')).not.toContainEqual(expect.stringContaining('lead'));
  expect(await preview('mailing')).toContain('lead');
});

(browserTest === test ? describe : describe.skip)('in a browser', () => {
  const open = useBrowser();
  const visit = (path: string): Promise<Page> => open(server.link().replace('/#', `${path}#`));
  const press = (page: Page, name: string | RegExp): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();

  test('an undone task shows its undone steps, also in a comparison with a fork of its fork', async () => {
    await runErrand('trip', 'book');
    await ended((await api.undo({ id: 'trip' })).id);
    const page = await visit('/tasks/trip');
    await page.locator('.team-list .badge', { hasText: 'undone' }).waitFor();
    await page.getByRole('tab', { name: 'Timeline' }).click();
    await page.locator('.timeline').getByText('(undone)').waitFor();
    await page.getByRole('tab', { name: 'Undo' }).click();
    await page.getByRole('region', { name: 'Undone, in this order' }).locator('.badge.undone').waitFor();

    const fork = await cadre.client.fork('trip', { at: await findPlanned('trip'), repeatEffects: true });
    await ended(fork.id);
    const second = await cadre.client.fork(fork.id, { at: { number: 1 }, repeatEffects: true });
    await visit(`/tasks/${second.id}`);
    await page.getByRole('tab', { name: 'Compare' }).click();
    expect(await page.getByLabel('Compare with').inputValue()).toBe(fork.id);
    await page.getByLabel('Compare with').selectOption('trip');
    await page.locator('.side-by-side .badge', { hasText: 'undone' }).waitFor();
  });

  test('the table of a batch marks a row when it is undone', async () => {
    const { id } = await cadre.client.batch({ task: 'errand', id: randomUUID(), rows: [{ item: 'book' }] });
    await ended(id);
    await api.undo({ id });
    const page = await visit(`/tasks/${id}`);
    await page.locator('td.state .badge.undone').waitFor();
    expect(await page.locator('td.state').innerText()).not.toContain('completed');
  });

  test('a chat shows the cost of a stopped model call as an estimate', async () => {
    const page = await visit(`/chat/${makeChatId('lead')}`);
    await page.getByLabel('Message', { exact: true }).fill('hang');
    await press(page, 'Send');
    await until(() => isHanging);
    await page.getByRole('button', { name: 'Stop' }).press('Enter');
    await page.getByText('Stopped', { exact: true }).waitFor();
    expect(await page.locator('li.assistant').innerText()).toContain('about $');
  });

  test('a filter covers the tasks after the first page, and Back keeps the length of the list', async () => {
    declined.add('fraud');
    await runErrand('old-one', 'fraud');
    await runErrand('new-one', 'nothing');
    await until(async () => (await api.tasks({ limit: 1 })).tasks[0]?.id === 'new-one');
    const page = await visit('/?limit=1');
    await press(page, 'Failed');
    await page.locator('.task-row', { hasText: 'old-one' }).waitFor();
    await press(page, 'All');
    await press(page, 'Show more');
    await page.locator('.task-row', { hasText: 'old-one' }).click();
    await page.getByRole('tab', { name: 'Log' }).waitFor();
    await page.goBack();
    await page.locator('.task-row', { hasText: 'old-one' }).waitFor();
    await page.getByLabel('Search tasks').fill('stolen old-one');
    await page.getByText('The search covers ids').waitFor();
    await page.locator('.task-row', { hasText: 'new-one' }).waitFor({ state: 'detached' });
    expect(await page.locator('.task-row').count()).toBe(1);
  });

  test('a search stays live, and a cancelled task shows its step as not run', async () => {
    await startApproval('pending');
    const page = await visit('/?search=pending');
    await page.locator('.task-row', { hasText: 'waits for you' }).waitFor();
    await api.cancel({ id: 'pending' });
    await page.locator('.task-row', { hasText: 'cancelled' }).click();
    await page.locator('[data-step="pay"]', { hasText: 'not run' }).waitFor();
    expect(await page.locator('[data-step="pay"]').textContent()).not.toContain('waiting');
  });

  test('a corrected name applies to all open questions', async () => {
    await Promise.all(['first', 'second'].map(startApproval));
    const page = await visit('/inbox');
    const names = page.getByLabel('Your name');
    await names.nth(1).waitFor();
    await names.first().fill('Grace');
    expect(await names.nth(1).inputValue()).toBe('Grace');
  });

  test('a task that was resumed links to its resume, and has no second button for it', async () => {
    const plan = { steps: [step('a', 'check')], result: 'a' };
    await cadre.client.start({ goal: 'Check', plan }, { id: 'short', budget: { steps: 0 } });
    await ended('short');
    const page = await visit('/tasks/short');
    const button = page.getByRole('button', { name: 'Resume with a larger budget' });
    await button.waitFor();
    await api.resume({ id: 'short', budget: { steps: 9 } });
    const link = page.getByRole('link', { name: 'Open the resumed task' });
    expect(await link.getAttribute('href')).toBe('/tasks/short.resume');
    expect(await button.count()).toBe(0);
  });

  test('a chat, its thread and its timeline tell refused, stopped and approved calls apart', async () => {
    const id = makeChatId('lead');
    const page = await visit(`/chat/${id}`);
    const askForRefund = async (): Promise<void> => {
      await page.getByLabel('Message', { exact: true }).fill('refund');
      await press(page, 'Send');
      await page.getByText('May the tool refund run').waitFor();
    };
    await askForRefund();
    await page.getByRole('button', { name: 'Refuse' }).press('Enter');
    await page.getByText('Done', { exact: true }).waitFor();
    await askForRefund();
    await page.getByRole('button', { name: 'Approve' }).press('Enter');
    await page.getByText('Done', { exact: true }).nth(1).waitFor();
    await askForRefund();
    await page.getByRole('button', { name: 'Stop' }).press('Enter');
    await page.getByText('Stopped refund (not run)').waitFor();
    expect(await page.getByText('The context of this message was empty').count()).toBe(0);

    const { key } = await api.chatHistory({ id });
    await visit(`/threads/${key}`);
    await page.getByText('Stopped refund (not run)').waitFor();
    await page.locator('.badge', { hasText: 'stopped' }).waitFor();
    expect(await page.locator('.tool summary').allInnerTexts()).toEqual([
      'Refused refund',
      'Called refund',
      'Stopped refund (not run)',
    ]);
    const { messages } = await api.thread({ key, limit: 9 });
    const outcomes = await Promise.all(
      [...new Set(messages.map(({ turn }) => turn))].map(async (turn) =>
        flatSpans(await api.timeline({ id: turn })).flatMap(({ span }) =>
          span.kind === 'tool' ? spanOutcome(span) : [],
        ),
      ),
    );
    expect(outcomes).toEqual([['refused'], [''], []]);
  });

  test('knowledge shows all entries with their authors, and the field of the memory', async () => {
    const survey = [step('a', 'scout'), step('b', 'critic', { needs: ['a'] })];
    const plan = { steps: survey, result: 'b', sharesKnowledge: true } as const;
    await (await cadre.client.start({ goal: 'Survey', plan })).result();
    const page = await visit('/team');
    expect(await page.getByLabel('Context field').inputValue()).toBe('user.id');
    await page.locator('summary', { hasText: 'findings' }).click();
    await press(page, 'Show more (15 left)');
    const entries = page.locator('.known li');
    await entries.nth(34).waitFor();
    expect(await entries.filter({ hasText: 'scout · saved' }).count()).toBe(34);
    expect(await entries.filter({ hasText: 'a doubt' }).innerText()).toContain('critic · saved');
  });
});
