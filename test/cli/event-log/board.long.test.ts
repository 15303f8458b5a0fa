// The notes of a board in the client, on the command line, in Temporal's Web UI and in the workbench.
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { type PageServer, servePage } from '../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { checkAccessible } from '../../support/accessible';
import { browserTest, useBrowser } from '../../support/browser';
import { ROOT, sane } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { chatHandler } from '../../../src/features/thread/http/chat-handler';

const MARKUP = 'Rain.\n\u001b[31m<img src=x> **Pack** | [a coat](x)\u202e';
const SOURCE = `
const { defineAgent, defineTask, defineTeam, modelAgent, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const policy = { retry: { maximumAttempts: 1 } };
const agent = (name, act, more) =>
  defineAgent({ name, description: name, input: z.any(), output: z.any(), policy, act, ...more });
const task = (name, more) => defineTask({ name, description: name, input: z.object({}), ...more });
const post = async (values, { board }) => {
  for (const value of values) await board.post(value);
  return 'done';
};
const scout = agent('scout', post);
const rumour = agent('rumour', async (_input, { board }) => {
  await board.post('Dover is closed');
  throw new Error('No source');
});
const survey = agent('survey', (_input, context) => post([{ port: 'Calais', open: false }], context), { input: z.string() });
const lead = (name) =>
  modelAgent({ name, description: name, instructions: name, model: 'openai/gpt-6-luna', agents: [survey], skills: ['lead'], policy });
const [north, south] = [lead('north'), lead('south')];
const desk = modelAgent({ name: 'desk', description: 'desk', instructions: 'desk', model: 'openai/gpt-6-luna', agents: [survey], board: true });
const ports = task('ports', {
  async run(_input, { call }) {
    await call(north, 'Check Calais');
    await call(rumour, null).catch(() => undefined);
    return call(scout, [${JSON.stringify(MARKUP)}, 'x'.repeat(8000) + 'END']);
  },
});
const live = task('live', {
  async run(_input, { call, receive }) {
    await receive('go');
    await call(rumour, null).catch(() => undefined);
    return receive('end');
  },
});
const single = task('single', { plan: () => step(rumour, 1) });
module.exports = defineTeam({ agents: [scout, rumour, north, south, desk], tasks: [ports, live, single] });
`;

let model: ScriptedModel;
let lastPrompt = '';
let cli: CliStage;
let client: CadreClient;
const events: LoggedTaskEvent[] = [];

beforeAll(async () => {
  // north fails after its call. south replaces it, and reuses the call.
  model = await ScriptedModel.start(({ system, turn, body }) => {
    lastPrompt = JSON.stringify(body);
    if (turn === 1) return { kind: 'answer', toolCalls: [{ name: 'survey', input: { input: 'Calais' } }] };
    if (turn === 2 && system.startsWith('desk'))
      return { kind: 'answer', toolCalls: [{ name: 'postNote', input: { text: 'Dover is open' } }] };
    return system.startsWith('north') ? { kind: 'error', status: 500 } : 'Closed';
  });
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  client = await cli.client();
  await cli.start(['worker'], { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key' }).says(/worker ready/);
  const task = await client.start('ports', {}, { id: 'ports' });
  await task.result();
  for await (const event of task.events()) events.push(event);
});
afterAll(async () => {
  await cli.close();
  await model.close();
});

async function printed(...args: string[]): Promise<string> {
  const ended = await cli.run(args);
  sane(ended);
  return ended.stdout;
}

function findWithdrawal(): LoggedTaskEvent {
  return events.find(({ withdrawnNotes }) => withdrawnNotes?.[0]?.agent === 'rumour') as LoggedTaskEvent;
}

test('an event has the notes that it withdraws or restores', () => {
  const changes = events.flatMap(({ type, withdrawnNotes = [], restoredNotes = [] }) => [
    ...withdrawnNotes.map(({ agent }) => `${type} withdraws ${agent}`),
    ...restoredNotes.map(({ agent }) => `${type} restores ${agent}`),
  ]);
  expect(changes).toEqual([
    expect.stringMatching(/ withdraws survey$/),
    'stepSuspended restores survey',
    'stepFailed withdraws rumour',
  ]);
});

test('the client tells which notes count, now and at an earlier event', async () => {
  const task = client.task('ports');
  const { notes = [] } = await task.describe();
  expect(notes.map(({ withdrawn }) => withdrawn)).toEqual([false, true, false, false]);
  const before = await task.log.stateAt({ number: findWithdrawal().number - 1 });
  expect(before.notes?.[1]).toMatchObject({ agent: 'rumour', value: 'Dover is closed', withdrawn: false });
  expect(await task.log.stateAt({ number: 1 })).not.toHaveProperty('notes');
});

test('the log shows each note on one short line, and each change at its cause', async () => {
  const log = await printed('log', 'ports');
  expect(log).toMatch(/rumour +rumour +The agent posted a note: "Dover is closed"\.\n/);
  expect(log).toMatch(/No source\. 1 note of rumour was withdrawn\.\n/);
  expect(log).toContain('1 note of north.survey was restored.\n');
  expect(log).toContain(String.raw`"Rain.\n\u001b[31m<img src=x> **Pack** | [a coat](x)[U+202E]"`);
  expect(log).toMatch(/"x{118}…\n/);
  expect(await printed('log', 'ports', '--json', '--type', 'stepFailed')).toContain('"withdrawnNotes":[{');
});

test.each([
  ['--step', 'north.survey'],
  ['--agent', 'survey'],
])("log %s keeps the changes that another step's event causes", async (flag, name) => {
  expect(await printed('log', 'ports', flag, name)).toMatch(/Calais.*was withdrawn.*was restored/s);
});

test('state and show mark the withdrawn notes', async () => {
  const { number } = findWithdrawal();
  expect(await printed('state', 'ports', '--at', `${number - 1}`)).toMatch(/rumour +posted +"Dover/);
  expect(await printed('state', 'ports', '--at', `${number}`)).toMatch(/rumour +withdrawn +"Dover/);
  expect(await printed('show', 'ports')).toContain('The board has 4 notes, 1 withdrawn.');
  const { notes } = await client.task('ports').describe();
  for (const command of ['state', 'show'])
    expect(JSON.parse(await printed(command, 'ports', '--json'))).toMatchObject({ notes });
});

test('log and show have the notes of a row', async () => {
  cli.folder.write('rows.jsonl', '{}\n');
  await cli.run(['batch', 'rows.jsonl', '--task', 'single', '--id', 'rows', '--no-worker']);
  expect(await printed('log', 'rows.row-1')).toMatch(
    /posted a note: "Dover.*1 note of rumour was withdrawn/s,
  );
  expect(await printed('show', 'rows.row-1')).toMatch(/rumour +withdrawn +"Dover/);
});

test("Temporal's Web UI gets the notes as text", async () => {
  const { currentDetails } = await client.temporal.workflow
    .getHandle('ports')
    .query<{ currentDetails: string }>('__temporal_workflow_metadata');
  expect(currentDetails).toContain('**Board**: 4 notes, 1 withdrawn');
  expect(currentDetails).toContain('- rumour (**withdrawn**): "Dover is closed"');
  expect(currentDetails).toContain(String.raw`\<img src=x\> \*\*Pack\*\* \| \[a coat\](x)\[U+202E\]`);
});

describe("a chat's page", () => {
  let page: string;

  beforeAll(async () => {
    const chat = chatHandler({ client: () => client, authorize: () => ({ thread: 'ada', agent: 'desk' }) });
    const messages = [{ id: 'one', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }];
    const body = JSON.stringify({ id: 'ada', messages });
    const headers = { 'content-type': 'application/json' };
    const answer = await chat(new Request('http://localhost/api/chat', { method: 'POST', headers, body }));
    page = `${await answer.text()}${JSON.stringify(await client.thread('ada').messages())}`;
  });

  test('gets no notes that its agent has read', () => {
    expect(lastPrompt).toMatch(/open.{1,8}false/);
    expect(page).toContain('Closed');
    expect(page).not.toMatch(/\bport\b/);
  });

  test("gets its agent's own call of `postNote`, like that of any other tool", () => {
    expect(page).toContain('Dover');
  });
});

describe('the workbench', () => {
  const open = useBrowser();
  let server: PageServer;

  beforeAll(async () => {
    const info = { version: '1.2.3', user: 'ada' };
    const options = { info, tasks: [], checkGoal: async () => undefined, webUi: () => undefined };
    server = await servePage(new TeamApi(client, options), { port: 0 });
  });
  afterAll(() => server.close());

  browserTest('shows notes as text, and a long one after a click', async () => {
    const page = await open(server.link('ports'));
    await page.getByRole('tab', { name: 'Board (4)' }).click();
    const board = page.getByRole('region', { name: 'Board' });
    await board.getByText('[U+001B][31m<img src=x> **Pack** | [a coat](x)[U+202E]').waitFor();
    expect(await board.locator('img, a').count()).toBe(0);
    expect(await board.innerText()).not.toContain('xEND');
    await board.getByRole('button', { name: 'Show the whole note' }).first().click();
    await board.getByText('xEND').waitFor();
    await checkAccessible(page);
  });

  browserTest('gets the tab with the first note, and strikes out a withdrawn note', async () => {
    const task = await client.start('live', {}, { id: 'live' });
    const page = await open(server.link('live'));
    await page.getByRole('tab', { name: 'Log' }).waitFor();
    expect(await page.getByRole('tab', { name: 'Board' }).count()).toBe(0);
    await task.send('go', null);
    await page.getByRole('tab', { name: 'Board (1)' }).click();
    await page.locator('del', { hasText: 'Dover is closed' }).waitFor();
    await page.getByRole('listitem').getByText('withdrawn').waitFor();
  });
});
