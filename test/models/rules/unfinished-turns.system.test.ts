// Unfinished work in chats, background jobs and rows, and after a person's retry, on a real server.
import { randomUUID } from 'node:crypto';
import { DefaultChatTransport } from 'ai';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { chatHandler } from '../../../src/entries/http';
import { UNFINISHED_NOTE } from '../../../src/features/thread/worker/unfinished-note';
import { BrowserChat } from '../../features/thread/http/browser-chat';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { begun, makeAgent, makeTask, standing, useMoves, visa } from './travel';

const model = useMoves();
const desk = makeAgent('desk');
const brief = makeAgent('brief', { maxSteps: 2 });
const afterPivot = [desk, brief].map((agent) =>
  defineTask({
    name: `pivot-${agent.name}`,
    description: 'Travels',
    input: z.object({}),
    async run(_input, { call }) {
      await call(visa, { to: 'Rome' }, { kind: 'pivot' });
      return call(agent, 'Go.');
    },
  }),
);
const agents = [
  desk,
  brief,
  makeAgent('lead', { agents: [desk] }),
  makeAgent('triage', { handoffs: [desk] }),
  makeAgent('starter', { agents: [{ agent: desk, background: true }] }),
  makeAgent('german', {
    unfinishedNote: ({ user }: { user: { id: string } }) => `Nicht alles ist erledigt, ${user.id}.`,
  }),
  defineAgent({
    name: 'wrapper',
    description: 'Asks the desk',
    input: z.string(),
    output: z.string(),
    act: (text, { call }) => call(desk, text),
  }),
];

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents, tasks: [makeTask(desk), ...afterPivot] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

const failing = () => ['seat', 'mail:lost'];

test.each(['desk', 'lead', 'triage', 'wrapper'])(
  'the turn of %s keeps its work, and its answer gets one note',
  async (agent) => {
    model.script({ desk: failing(), lead: ['desk'], triage: ['transfer_to_desk'] });
    const thread = cadre.client.thread(`note-${agent}`, { agent });
    const expected = `Done.\n\n${UNFINISHED_NOTE}`;
    expect(await (await thread.send('Go.')).result()).toBe(expected);
    expect(standing()).toEqual(['mail', 'seat']);
    expect(await (await thread.send('Thanks.')).result()).toBe('Done.');
    const [, first, , second] = await thread.messages();
    expect([first?.text, first?.unfinished, second?.unfinished]).toEqual([expected, true, undefined]);
  },
);

test('a turn that finds another way has no note', async () => {
  model.script({ desk: ['seat:lost', 'seat'] });
  expect(await (await cadre.client.thread('other', { agent: 'desk' }).send('Go.')).result()).toBe('Done.');
});

test('an agent translates the note', async () => {
  model.script({ german: failing() });
  const thread = cadre.client.thread('german', { agent: 'german', context: { user: { id: 'Ada' } } });
  expect(await (await thread.send('Los.')).result()).toBe('Done.\n\nNicht alles ist erledigt, Ada.');
});

test('a page shows the note at once, and after a reload', async () => {
  model.script({ desk: failing() });
  const access = { thread: 'page', agent: 'desk' };
  const handler = chatHandler({ client: () => cadre.client, authorize: () => access });
  const transport = new DefaultChatTransport({
    api: 'http://app.test/api/chat',
    fetch: (url, init) => handler(new Request(url, init)),
  });
  const chat = new BrowserChat(handler, { id: 'page', transport });
  await chat.sendMessage({ text: 'Go.' });
  const shown = ['seat output-available', 'mail output-error', 'Done.', UNFINISHED_NOTE];
  expect([chat.error, chat.shown]).toEqual([undefined, shown]);
  const [, reloaded] = await handler.messages(access);
  expect(reloaded?.parts.flatMap((part) => (part.type === 'text' ? part.text : []))).toEqual(shown.slice(2));
});

test('a background job with unfinished work fails, and is undone', async () => {
  model.script({ starter: ['desk'], desk: failing() });
  const thread = cadre.client.thread('job', { agent: 'starter' });
  await (await thread.send('Go.')).result();
  const readNotice = async () => (await thread.messages()).find(({ notice }) => notice)?.notice;
  await until(async () => (await readNotice()) !== undefined);
  expect([(await readNotice())?.status, standing()]).toEqual(['failed', ['mail']]);
});

test.each([
  ['desk', ['mail:lost'], 'these calls did not complete: mail {"to":"lost"'],
  ['brief', ['mail'], 'you had to answer before your work was done'],
])("after a pivot, a person's retry sends the answer of %s back", async (name, moves, problem) => {
  model.script({ [name]: moves });
  const task = await cadre.client.start(`pivot-${name}`, {});
  for await (const event of task.events({ follow: true })) if (event.type === 'stepParked') break;
  model.script({ [name]: name === 'desk' ? ['seat'] : [] });
  await task.resolve(name, 'retry');
  expect(await task.result()).toBe('Done.');
  expect(model.read()).toContain(`Your last answer was not used: ${problem}`);
});

test('the retry of a failed row finishes its work', async () => {
  const id = `rows-${randomUUID()}`;
  const kinds: string[] = [];
  for (const moves of [['mail', 'mail:lost'], ['mail:Oslo']]) {
    model.script({ desk: moves });
    const batch = await cadre.client.batch({
      id,
      task: 'run-desk',
      rows: [{}],
      retryFailed: kinds.length > 0,
    });
    for await (const { kind } of batch) kinds.push(kind);
  }
  expect([kinds, begun().length]).toEqual([['failed', 'completed'], 3]);
});
