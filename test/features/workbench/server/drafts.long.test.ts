// Drafts and choices in the cards of a chat and on the page of a task, with a real server, worker and browser.
import { ApplicationFailure } from '@temporalio/common';
import type { Page } from 'playwright-core';
import { z } from 'zod';
import { makeChatId } from '../../../../src/features/workbench/chat-api';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { defineTask, defineTeam, modelAgent } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { agent, step } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const gates = new Gates();
const input = z.object({ item: z.string() });

/** Calls a tool for each `TOOL:ITEM` of the message, and then lists the results. */
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
  const { role, text = '' } = messages.at(-1) ?? {};
  if (role === 'tool')
    return `Results: ${messages.flatMap((one) => (one.role === 'tool' ? one.text : [])).join(', ')}`;
  const toolCalls = [...text.matchAll(/(\w+):(\S+)/g)].map(([, name = '', item]) => ({
    name,
    input: { item },
  }));
  return toolCalls.length === 0 ? 'Noted' : { kind: 'answer', toolCalls };
});
const mailer = agent('mailer', (item) =>
  item === 'nobody' ? Promise.reject(ApplicationFailure.nonRetryable('No such guest')) : 'sent',
);
const asker = agent('asker', async (_input, { ask }) => ask({ name: 'title', question: 'Which title?' }));
const invite = defineTask({
  name: 'invite',
  description: 'Invites a guest',
  input,
  run: ({ item }, { call }) => call(mailer, item),
});
const party = defineTask({
  name: 'party',
  description: 'Invites two guests',
  input: z.object({}),
  run: async (_given, { map }) => (await map(invite, [{ item: 'ada' }, { item: 'nobody' }])).failed,
});
const sign = defineTask({
  name: 'sign',
  description: 'Returns a signature',
  input: z.object({}),
  run: (_given, { receive }) => receive('signed', { schema: z.object({ by: z.string() }) }),
});
const tool = { description: 'A tool', input, trusted: true };
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  instructions: 'Help.',
  model,
  agents: [{ agent: invite, background: true }],
  tools: {
    locate: { ...tool, effect: 'read' },
    find: { ...tool, effect: 'read', run: () => gates.pass('find') },
    refund: { ...tool, approval: true, run: () => 'refunded' },
  },
});
const { agents, tasks } = defineTeam({ agents: [desk, mailer, asker], tasks: [invite, party, sign] });

let cadre: ServerCadre;
let server: PageServer;

beforeAll(async () => {
  cadre = await startServerCadre(agents, { tasks });
  const api = new TeamApi(cadre.client, {
    info: { version: '1', user: 'ada' },
    tasks,
    agents: () => agents,
    checkGoal: () => Promise.resolve(),
    webUi: () => undefined,
  });
  server = await servePage(api, { port: 0 });
});
afterAll(async () => {
  gates.openAll();
  await server.close();
  await cadre.close();
});

const open = useBrowser();
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true, disabled: false }).first().press('Enter');

async function startChat(text: string): Promise<Page> {
  const link = server.link().replace('/#', `/chat/${makeChatId('desk')}#`);
  const page = await open(link);
  await page.getByLabel('Message', { exact: true }).fill(text);
  await press(page, 'Send');
  return page;
}

async function leaveAndReload(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'Reports' }).click();
  await page.goBack();
  await page.reload();
}

browserTest('a task keeps its tab, its graph, its search, and the drafts of an answer', async () => {
  const task = await cadre.client.start({ goal: 'Ask', plan: { steps: [step('a', 'asker')], result: 'a' } });
  const page = await open(server.link(task.id));
  const answer = page.getByRole('textbox', { name: 'Answer' });
  await answer.fill('Tides');
  await page.getByLabel('Note, for the log').fill('As agreed');
  await page.getByRole('tab', { name: 'Log' }).click();
  await page.getByRole('searchbox').fill('asks');
  await page.getByRole('checkbox', { name: 'Graph' }).uncheck();
  await leaveAndReload(page);
  expect(await page.getByRole('tab', { selected: true }).innerText()).toBe('Log');
  expect(await page.getByRole('searchbox').inputValue()).toBe('asks');
  expect(await page.getByRole('checkbox', { name: 'Graph' }).isChecked()).toBe(false);
  await press(page, 'Send the answer');
  expect(await task.result()).toMatchObject({ answer: 'Tides', note: 'As agreed' });
});

browserTest('the draft of a message to an agent survives a reload', async () => {
  const plan = { steps: [step('a', 'desk', { input: 'find:lamp' })], result: 'a' };
  const task = await cadre.client.start({ goal: 'Find', plan });
  const page = await open(server.link(task.id).replace('#', '?step=a#'));
  await page.getByLabel('Message to the agent').fill('Try the cellar');
  await leaveAndReload(page);
  expect(await page.getByLabel('Message to the agent').inputValue()).toBe('Try the cellar');
});

browserTest('the data of a message survives a reload and a rejection', async () => {
  const page = await open(server.link((await cadre.client.start('sign', {})).id));
  const data = page.getByLabel('Data, as JSON');
  await data.fill('{ "name": "Ada" }');
  await leaveAndReload(page);
  await press(page, 'Send the message');
  await press(page, 'Edit your last message');
  expect(await data.inputValue()).toBe('{ "name": "Ada" }');
});

browserTest('the step of a map links to its rows', async () => {
  const task = await cadre.client.start('party', {});
  await task.result();
  const page = await open(server.link(task.id).replace('#', '?step=map#'));
  await page.getByRole('link', { name: 'Open the rows' }).click();
  expect(await page.getByRole('row', { name: 'nobody' }).innerText()).toContain('No such guest');
});

browserTest('the outputs of browser tools survive a reload until all are sent', async () => {
  const page = await startChat('locate:home locate:work');
  const outputs = page.getByLabel('Output as JSON');
  await outputs.nth(1).fill('2');
  await outputs.first().fill('1');
  await press(page, 'Return the output');
  await page.getByText('Called locate').waitFor();
  await leaveAndReload(page);
  await press(page, 'Return the output');
  await page.getByText('Called locate').waitFor();
  await press(page, 'Return the output');
  expect(await page.getByText('Results:').innerText()).toBe('Results: 1, 2');
});

browserTest('a refusal keeps its reason, and the chat shows that it is on its way', async () => {
  const page = await startChat('refund:lamp');
  await page.getByLabel('Reason').fill('Too late');
  await leaveAndReload(page);
  await page.route('**/api/chat', (route) => gates.pass('refusal').then(() => route.continue()), {
    times: 1,
  });
  await press(page, 'Refuse');
  await page.getByText(/Waiting for the answer|There is no answer yet/).waitFor();
  gates.open('refusal');
  await page.getByText(/Results:.*Too late/s).waitFor();
  expect(await page.getByText('Results:').count()).toBe(1);
});

browserTest('Waiting shows the exact input of a tool that needs an approval', async () => {
  const page = await startChat('refund:2*50*3');
  await page.getByLabel('Reason').waitFor();
  await page.getByRole('link', { name: 'Waiting' }).click();
  const card = page.locator('.inbox article', { hasText: 'May the tool' });
  expect(await card.innerText()).toContain('2*50*3');
});

browserTest('an unsent message returns to the field after an edit', async () => {
  const page = await startChat('Hello');
  const field = page.getByLabel('Message', { exact: true });
  await page.getByRole('button', { name: 'Answer again' }).waitFor();
  await field.fill('A long draft');
  await press(page, 'Edit');
  await page.getByText('This edit replaces').waitFor();
  expect(await field.inputValue()).toBe('Hello');
  await press(page, 'Cancel');
  await page.getByText('This edit replaces').waitFor({ state: 'detached' });
  expect(await field.inputValue()).toBe('A long draft');
});

browserTest("the list of threads names a job's notice, without the text for the model", async () => {
  const thread = cadre.client.thread('guests', { agent: 'desk' });
  await thread.send('invite:ada');
  await until(async () => (await thread.messages()).some(({ notice }) => notice));
  const page = await open(server.link().replace('/#', '/threads#'));
  expect(await page.getByText('guests ·').innerText()).toBe('guests · Notice of the job invite: completed');
});
