// A page follows the jobs of its chat through `cadre/chat`.
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { type ChatJob, chatTransport } from '../../../../src/entries/chat';
import { type ChatAccess, chatHandler } from '../../../../src/entries/http';
import { ScriptedModel } from '../../../../src/testing';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from '../../thread/http/browser-chat';

const common = { description: 'For tests', instructions: 'Help.' };
const tool = { description: 'For tests', input: z.object({}), trusted: true };
const call = (...names: string[]) => ({
  kind: 'answer' as const,
  toolCalls: names.map((name) => ({ name, input: {} })),
});
const research = modelAgent({
  ...common,
  name: 'research',
  input: tool.input,
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) =>
    messages.at(-1)?.role === 'tool' ? 'FINDINGS' : call('look', 'buy'),
  ),
  tools: {
    look: { ...tool, run: (_input, { stream }) => stream({ type: 'data-found', id: 'a', data: 3 }) },
    buy: { ...tool, approval: true, run: () => 'bought' },
  },
});
const assistant = modelAgent({
  ...common,
  name: 'assistant',
  agents: [{ agent: research, background: true }],
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    if (role === 'tool') return 'Started.';
    return text === 'Research' ? call('research') : text.includes('FINDINGS') ? 'Report.' : 'Hi.';
  }),
});

let cadre: ServerCadre;
const stops: (() => void)[] = [];
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [assistant] }).agents]);
});
afterEach(() => stops.splice(0).forEach((stop) => stop()));
afterAll(() => cadre.close());

async function open(id: string, access: Partial<ChatAccess> = { approver: 'ada' }) {
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'assistant', ...access }),
  });
  const seen = { jobs: [] as ChatJob[], feeds: 0 };
  const transport = chatTransport({
    api: 'http://app.test/api/chat',
    fetch: (url, init) => (
      (seen.feeds += Number(new Headers(init.headers).get('cadre')?.includes('watches') ?? 0)),
      handler(new Request(url, init))
    ),
  });
  const chat = new BrowserChat(handler, { id, transport, messages: await handler.messages({ thread: id }) });
  stops.push(transport.follow(chat, { onJobs: (jobs) => (seen.jobs = jobs) }));
  await chat.resumeStream();
  const texts = () =>
    chat.messages.flatMap(({ parts }) => parts.flatMap((part) => (part.type === 'text' ? part.text : [])));
  const reported = () =>
    until(
      () =>
        chat.messages.some(({ metadata }) => metadata?.notice && metadata.status === 'completed') &&
        chat.status === 'ready',
    );
  return { chat, transport, handler, seen, texts, reported };
}

test('two tabs show the progress, the approval and one notice, which survives an edit', async () => {
  const first = await open('tabs');
  await first.chat.sendMessage({ text: 'Research' });
  await first.chat.sendMessage({ text: 'Hello' });
  const second = await open('tabs');
  for (const { seen } of [first, second]) {
    await until(() => seen.jobs[0]?.approvals.length === 1 && seen.jobs[0].parts.length === 1);
    expect(seen.jobs).toMatchObject([
      {
        name: 'research',
        status: 'waiting',
        parts: [{ type: 'data-found', data: 3 }],
        approvals: [{ tool: 'buy' }],
      },
    ]);
  }
  const [job] = second.seen.jobs;
  await second.transport.respond('tabs', { id: job?.approvals[0]?.id ?? '', approved: true });
  for (const { reported, texts, chat, seen } of [first, second]) {
    await reported();
    await until(() => seen.jobs.length === 0);
    expect(texts()).toEqual(['Research', 'Started.', 'Hello', 'Hi.', 'Report.']);
    expect(chat.lastMessage?.metadata?.notice).toEqual({
      job: job?.id,
      name: 'research',
      status: 'completed',
    });
  }
  await first.chat.sendMessage({ text: 'Hey', messageId: first.chat.messages[2]?.id ?? '' });
  await first.reported();
  const later = await open('tabs');
  expect(first.texts()).toEqual(later.texts());
  await later.chat.sendMessage({ text: 'Thanks' });
  expect(later.seen.feeds).toBe(0);
});

test('only an approver of the same chat can answer the approval of a job', async () => {
  const { chat, transport, seen } = await open('rights');
  await chat.sendMessage({ text: 'Research' });
  await until(() => seen.jobs[0]?.approvals.length === 1);
  const approval = { id: seen.jobs[0]?.approvals[0]?.id ?? '', approved: true };
  const guest = await open('rights', {});
  const visitor = await open('rights', { approver: 'ada', readOnly: true });
  await until(() => visitor.seen.jobs[0]?.status === 'waiting');
  expect(visitor.seen.jobs[0]?.approvals).toEqual([]);
  await expect(visitor.transport.respond('rights', approval)).rejects.toThrow('only read');
  await expect(guest.transport.respond('rights', approval)).rejects.toThrow('You cannot approve');
  const other = await open('another');
  await other.chat.sendMessage({ text: 'Research' });
  await until(() => other.seen.jobs.length === 1);
  await expect(transport.respond('another', approval)).rejects.toThrow('no such job');
  await until(() => guest.seen.jobs.length === 1);
  expect(guest.seen.jobs).toMatchObject([{ status: 'waiting', parts: [{ data: 3 }], approvals: [] }]);
});

test("a chat cannot check whether the approval of another chat's job was answered", async () => {
  const { chat, transport, handler, seen } = await open('checked');
  await chat.sendMessage({ text: 'Research' });
  await until(() => seen.jobs[0]?.approvals.length === 1);
  const approval = { id: seen.jobs[0]?.approvals[0]?.id ?? '', approved: true };
  const check = async (id: string): Promise<number> => {
    const body = JSON.stringify({ id, trigger: 'check', sent: { approval } });
    const headers = { 'content-type': 'application/json' };
    return (await handler(new Request('http://app.test/api/chat', { method: 'POST', headers, body }))).status;
  };
  expect(await check('checked')).toBe(404);
  await transport.respond('checked', approval);
  await until(async () => (await check('checked')) === 204);
  expect(await check('stranger')).toBe(404);
});

test('a notice returns to the page when the user regenerates its answer', async () => {
  const { chat, transport, seen, texts, reported } = await open('regenerate');
  await chat.sendMessage({ text: 'Research' });
  await chat.sendMessage({ text: 'Hello' });
  await until(() => seen.jobs[0]?.approvals.length === 1);
  await transport.respond('regenerate', { id: seen.jobs[0]?.approvals[0]?.id ?? '', approved: true });
  await reported();
  await chat.regenerate();
  expect(chat.error).toBeUndefined();
  await reported();
  expect(texts()).toEqual(['Research', 'Started.', 'Hello', 'Hi.', 'Report.']);
});
