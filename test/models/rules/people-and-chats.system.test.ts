// The option `calls` with approvals, chats and rows, on a real server.
import { randomUUID } from 'node:crypto';
import { defineTeam } from '../../../src/activities/team/define-team';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { EARLY, type Move, begun, hotel, makeAgent, makeTask, standing, useMoves, visa } from './travel';
import { DefaultChatTransport } from 'ai';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { chatHandler } from '../../../src/entries/http';
import { BrowserChat } from '../../features/thread/http/browser-chat';
import { until } from '../../support/cli';

const model = useMoves();
const skills = ['travel'];
const payer = makeAgent('payer', { skills, calls: { pay: 1 } });
const whole = makeAgent('whole', { calls: { seat: 1, mail: 1, visa: 1, hotel: 1 } });
const last = makeAgent('last', { calls: { search: 1 } });
const twoSteps = defineTask({
  name: 'two-steps',
  description: 'Travels',
  input: z.object({}),
  run: async (_input, { call }) => [await call(whole, 'Go.'), await call(last, 'Go.')],
});
const agents = [
  payer,
  whole,
  last,
  makeAgent('top', {
    skills,
    calls: { middle: { min: 1 } },
    agents: [{ agent: makeAgent('middle', { agents: [payer] }), onFailure: 'return' }],
  }),
  makeAgent('checked', { check: (text: string) => (text === 'Done.' ? undefined : 'Wrong') }),
  makeAgent('starter', { calls: { visa: 1 }, agents: [{ agent: visa, background: true }] }),
  makeAgent('host', {
    skills,
    calls: { hotel: 1 },
    agents: [{ agent: hotel, approval: true, onFailure: 'return' }],
  }),
  makeAgent('backup', { skills }),
  makeAgent('tipper', { calls: { pay: { min: 1 }, tip: { max: 1 } } }),
  makeAgent('desk', { calls: { seat: 1, mail: { max: 1 } } }),
];

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents, tasks: [twoSteps, ...agents.map(makeTask)] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

/** A person gives the `answers`, and approves all later questions. */
async function play(name: string, moves: Move[], answers: string[]) {
  model.script({ middle: ['payer'], payer: ['pay'], [name]: moves });
  const task = await cadre.client.start(`run-${name}`, {});
  let questions = 0;
  for await (const event of task.events({ follow: true })) {
    if (event.type === 'questionAsked' || event.type === 'approvalRequested')
      await task.answer(event.step, answers[questions++] ?? 'yes', { hash: event.hash });
  }
  return { questions, step: (await task.describe()).state.steps[name] };
}

test('a call beyond max asks no person', async () => {
  expect(await play('payer', ['pay pay:Oslo', 'pay'], [])).toMatchObject({
    questions: 1,
    step: { kind: 'completed' },
  });
  expect(begun()).toEqual(['pay']);
});

test.each([
  ['payer', 'pay tip'],
  ['host', 'hotel'],
  ['tipper', 'pay pay:Oslo'],
])('a refused required call ends %s without another question or agent', async (name, move) => {
  const end = await play(name, ['seat', move, move], ['no']);
  expect(end).toMatchObject({ questions: 1, step: { failure: { type: 'RequiredCallRefused' } } });
  expect([begun(), standing(), model.requests().length]).toEqual([['seat'], [], 2]);
});

test('a refusal ends nothing if the rule can do without that call', async () => {
  const { step } = await play('tipper', ['pay pay:Oslo', 'tip', 'tip:Oslo'], ['yes', 'no', 'no']);
  expect([step?.kind, standing()]).toEqual(['completed', ['pay', 'tip']]);
});

test('each turn of a chat has its own counts, and shows no answer that went back', async () => {
  model.script({ desk: [EARLY, 'seat seat', { kind: 'answer', text: 'Done.' }, 'seat'] });
  const thread = cadre.client.thread('seats', { agent: 'desk' });
  for (const text of ['One.', 'Another.']) expect(await (await thread.send(text)).result()).toBe('Done.');
  expect(standing()).toEqual(['seat', 'seat']);
  const shown = JSON.stringify([await thread.messages(), await thread.messages({ ui: true })]);
  expect(shown).not.toMatch(/all booked|was not used/);
});

test('a refusal two levels below a required call ends its caller', async () => {
  expect(await play('top', ['middle', 'middle'], ['no'])).toMatchObject({
    questions: 1,
    step: { failure: { type: 'RequiredCallRefused' } },
  });
});

test.each(['last', 'checked'])('the page of %s never gets an answer that goes back', async (agent) => {
  model.script({ [agent]: [{ kind: 'answer', text: 'It is all booked.', pace: 50 }, 'search'] });
  const handler = chatHandler({ client: () => cadre.client, authorize: () => ({ thread: agent, agent }) });
  const transport = new DefaultChatTransport({
    api: 'http://app.test/api/chat',
    fetch: (url, init) => handler(new Request(url, init)),
  });
  const chat = new BrowserChat(handler, { id: agent, transport });
  await chat.sendMessage({ text: 'Go.' });
  expect([chat.error, chat.shown]).toEqual([undefined, ['search output-available', 'Done.']]);
  const reloaded = JSON.stringify(await cadre.client.thread(agent).messages({ ui: true }));
  expect([reloaded.includes('Done.'), reloaded.includes('booked')]).toEqual([true, false]);
});

test('an answer that went back does not excuse later silence', async () => {
  model.script({ last: [EARLY, 'search', { kind: 'answer', text: '' }] });
  expect(await (await cadre.client.thread('silent', { agent: 'last' }).send('Go.')).result()).toBe('Done.');
});

test('the answer to the notice of a required job needs no second job', async () => {
  model.script({ starter: ['visa visa:Oslo'] });
  const thread = cadre.client.thread('jobs', { agent: 'starter' });
  await (await thread.send('Go.')).result();
  await until(async () => JSON.stringify((await thread.messages()).slice(2)).includes('Done.'));
  expect([begun(), model.requests().length]).toEqual([['visa'], 3]);
});

test.each([
  ['run-whole', ['mail', 'visa', 'seat']],
  ['run-whole', ['seat', 'mail', 'visa']],
  ['run-whole', ['seat', 'visa', 'mail']],
  ['two-steps', ['mail', 'visa', 'seat', 'hotel']],
  ['two-steps', ['seat', 'hotel', 'mail', 'visa']],
])('the retry of a row of %s after %j ends with one of each', async (task, first) => {
  const id = `rows-${randomUUID()}`;
  const kinds: string[] = [];
  for (const moves of [
    { whole: [...first], last: [] },
    { whole: ['mail:Oslo visa:Oslo', 'seat', 'hotel'], last: ['search'] },
  ]) {
    model.script(moves);
    const batch = await cadre.client.batch({
      id,
      task,
      rows: [{}],
      retryFailed: kinds.length > 0,
    });
    for await (const { kind } of batch) kinds.push(kind);
  }
  expect([kinds, standing()]).toEqual([
    ['failed', 'completed'],
    ['hotel', 'mail', 'seat', 'visa'],
  ]);
});
