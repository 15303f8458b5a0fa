// Live updates, large values and single agents for the page, with a real server and without a browser.
import { setTimeout as delay } from 'node:timers/promises';
import type { FeedItem } from '../../../../src/features/workbench/api';
import { taskFeed } from '../../../../src/features/workbench/server/task-feed';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { servePage } from '../../../../src/features/workbench/server/serve-page';
import { defineTeam, modelAgent } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { agent, step } from '../../../support/agents';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const paid: unknown[] = [];
const payer = agent('payer', async (input, { context, tenant }) => {
  paid.push(input);
  return { context, tenant: tenant ?? null };
});
const lead = modelAgent({
  name: 'lead',
  description: 'Leads',
  instructions: 'Lead.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', () => 'Done.'),
  agents: [{ agent: payer, approval: true }],
});
const { agents } = defineTeam({ agents: [lead] });

let api: TeamApi;
let cadre: ServerCadre;
let released = false;
beforeAll(async () => {
  const speaker = agent('speaker', async (_input, { stream, signal }) => {
    for (;;) {
      if (released) return 'done';
      stream('word ');
      await delay(100, undefined, { signal });
    }
  });
  cadre = await startServerCadre([...defineTeam({ agents: [speaker] }).agents, ...agents], {
    budget: { tokens: 1 },
  });
  api = new TeamApi(cadre.client, {
    info: { version: '0', user: 'anna' },
    checkGoal: () => Promise.resolve(),
    tasks: [],
    agents: () => agents,
    webUi: () => undefined,
  });
});
afterAll(() => cadre.close());

test('a feed reports a failed request, and continues with running steps and their text', async () => {
  const task = await cadre.client.startSaga({ name: 'a speech', steps: [step('a', 'speaker')] });
  const fail = (): Promise<never> => Promise.reject(new Error('connection lost'));
  // The first request of each of the two pollers fails.
  jest.spyOn(task, 'pending').mockImplementationOnce(fail);
  jest.spyOn(task, 'stream').mockImplementationOnce(async function* () {
    yield await fail();
  });
  const items: FeedItem[] = [];
  for await (const item of taskFeed(task, 0, new AbortController().signal)) {
    items.push(item);
    released =
      items.some(({ kind }) => kind === 'text') &&
      items.some((one) => one.kind === 'pending' && one.pending.length > 0);
  }
  expect(items.filter(({ kind }) => kind === 'failed')).toMatchObject([
    { failure: { message: 'connection lost' } },
  ]);
  expect(items.at(-1)).toEqual({ kind: 'ended' });
});

test('a feed repeats no text after its stream has failed', async () => {
  released = false;
  const task = await cadre.client.startSaga({ name: 'a broken speech', steps: [step('a', 'speaker')] });
  const stream = task.stream.bind(task);
  jest.spyOn(task, 'stream').mockImplementationOnce(async function* (options) {
    for await (const piece of stream(options)) {
      yield { ...piece, text: piece.text.slice(0, 2) };
      throw new Error('connection lost');
    }
  });
  let text = '';
  for await (const item of taskFeed(task, 0, new AbortController().signal)) {
    if (item.kind === 'text') text += item.text.text;
    released = text.length > 10;
  }
  expect(text).toMatch(/^(word )+$/);
});

test('the beginning of a large value is shown without reading the whole value', async () => {
  const json = JSON.stringify('€'.repeat(1_000_000));
  const value = await cadre.client.artifacts.put(Buffer.from(json));
  const get = jest.spyOn(cadre.client.artifacts, 'get');
  expect(await api.stored({ value })).toEqual({ value: json.slice(0, 20_000), bytes: 3_000_002 });
  expect(get).not.toHaveBeenCalled();
});

test('an agent that runs alone waits for its approval, and runs once for repeated requests', async () => {
  const scope = { context: { user: 'ada' }, tenant: 'acme' };
  const request = { agent: 'payer', input: 40, idempotencyKey: 'one', ...scope };
  const [first, second] = await Promise.all([api.start(request), api.start(request)]);
  expect(second).toEqual(first);
  const task = cadre.client.task(first.id);
  for await (const item of taskFeed(task, 0, new AbortController().signal)) {
    if (item.kind === 'events' && JSON.stringify(item.events).includes('"approvalRequested"')) break;
  }
  expect(paid).toEqual([]);
  const { hash } = await task.question('payer');
  await task.answer('payer', 'yes', { hash });
  expect(await task.result()).toEqual(scope);
  expect(await api.start(request)).toEqual(first);
  expect(await cadre.client.task(first.id).result()).toEqual(scope);
  expect(paid).toEqual([40]);
});

test("an agent that runs alone has the team's budget, and that of the form", async () => {
  const run = async (budget: object): Promise<unknown> =>
    cadre.client.task((await api.start({ agent: 'lead', input: 'Hi', budget })).id).result();
  await expect(run({ tokens: 1_000_000 })).rejects.toMatchObject({ type: 'BudgetReached' });
  await expect(run({ steps: 0 })).rejects.toThrow(/0 steps/);
});

test('running an agent alone needs the token', async () => {
  const server = await servePage(api, { port: 0 });
  const response = await fetch(new URL('/api/start', server.link()), {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: 'Bearer wrong' },
    body: JSON.stringify({ agent: 'lead', input: 'Hi' }),
  });
  await server.close();
  expect(response.status).toBe(401);
});
