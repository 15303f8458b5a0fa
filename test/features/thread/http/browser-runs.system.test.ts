// The number of times that pages run a browser tool, with each transport.
import {
  type ChatTransport,
  DefaultChatTransport,
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { chatTransport } from '../../../../src/entries/chat';
import { type ChatMessage, chatHandler } from '../../../../src/entries/http';
import { ScriptedModel } from '../../../../src/testing';
import { until } from '../../../support/cli';
import { LAST_RELEASE } from '../../../support/released-checkout';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

type Options = { api: string; fetch: (url: string | URL | Request, init?: RequestInit) => Promise<Response> };
type MakeTransport = (options: Options) => ChatTransport<ChatMessage>;

const released = jest.requireActual<{ chatTransport: MakeTransport }>(
  `../../../released/${LAST_RELEASE}/built-chat.js`,
);
const TRANSPORTS: [string, MakeTransport][] = [
  ['cadre/chat', chatTransport],
  ['the last release', released.chatTransport],
  ['DefaultChatTransport', (options) => new DefaultChatTransport(options)],
];
const tool = { description: 'For tests', input: z.object({}) };
const desk = modelAgent({
  name: 'desk',
  description: 'For tests',
  instructions: 'Help.',
  // The first message names the tools to call. The answer repeats their results.
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const results = messages.filter(({ role }) => role === 'tool').map(({ text }) => text.slice(0, 300));
    const name = messages
      .find(({ role }) => role === 'user')
      ?.text.split('\n')
      .at(-1)
      ?.split(' ')[results.length];
    return name ? { kind: 'answer', toolCalls: [{ name, input: {} }] } : results.join();
  }),
  tools: {
    order: { ...tool, approval: true },
    shoot: { ...tool, effect: 'read' },
    read: { ...tool, effect: 'read', run: () => 'A web page' },
    fill: tool,
  },
});

let cadre: ServerCadre;
let id: string;
let chats = 0;
let runs: ((output: string) => unknown)[];
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [desk] }).agents]);
});
beforeEach(() => void ([id, runs] = [`chat-${chats++}`, []]));
afterAll(() => cadre.close());

const handler = chatHandler({
  client: () => cadre.client,
  authorize: () => ({ thread: id, agent: 'desk', approver: 'ada' }),
});

function open(make: MakeTransport, host: (request: Request) => Promise<Response> = handler): BrowserChat {
  const chat: BrowserChat = new BrowserChat(handler, {
    id,
    transport: make({ api: 'http://app.test/api/chat', fetch: (url, init) => host(new Request(url, init)) }),
    sendAutomaticallyWhen: (now) => hasResponses(now) || hasOutputs(now),
    onToolCall: ({ toolCall: { toolName, toolCallId } }) =>
      void runs.push((output) => chat.addToolOutput({ tool: toolName, toolCallId, output })),
  });
  return chat;
}

async function respond(chat: BrowserChat, approved = true): Promise<void> {
  await chat.addToolApprovalResponse({ id: chat.approvalId, approved });
  await until(() => chat.status === 'ready' && !chat.shown.join().includes('approval-responded'));
}

async function readEnd(chat: BrowserChat): Promise<string> {
  await until(() => chat.status === 'error' || chat.lastMessage?.metadata?.status === 'completed');
  return chat.error?.message ?? chat.shown.join('|');
}

describe.each(TRANSPORTS)('%s', (_name, make) => {
  test('two pages that approve at once cause one run, and each further run needs an approval', async () => {
    const [first, second, third] = [open(make), open(make), open(make)];
    await first.sendMessage({ text: 'order' });
    await second.resumeStream();
    await Promise.all([respond(first), respond(second)]);
    await third.resumeStream();
    expect(runs).toHaveLength(1);
    const asked = [first, second, third].filter(({ approvalId }) => approvalId !== '');
    expect(asked).toHaveLength(2);
    await Promise.all(asked.map((chat) => respond(chat)));
    expect(runs).toHaveLength(2);
    await runs[1]?.('sent');
    const winner = asked.find(({ approvalId }) => approvalId === '') as BrowserChat;
    expect(await readEnd(winner)).toMatch(/^order output-available\|[^|]*sent/);
  });

  test('a write runs in one page, and in another one only after an approval', async () => {
    const [first, second] = [open(make), open(make)];
    await first.sendMessage({ text: 'fill' });
    await second.resumeStream();
    expect([runs.length, first.approvalId, second.shown]).toEqual([1, '', ['fill approval-requested']]);
    await respond(second);
    expect(runs).toHaveLength(2);
    await runs[1]?.('sent');
    expect(await readEnd(second)).toMatch(/^fill output-available\|[^|]*sent/);
  });

  test('an output of 5 MB becomes the error of the tool', async () => {
    const chat = open(make);
    await chat.sendMessage({ text: 'shoot' });
    await runs[0]?.('",}é'.repeat(900_000));
    expect(await readEnd(chat)).toMatch(/^shoot output-error.*too large, with 5400002 bytes/s);
  });
});

test('a lost response needs no new approval, but a resumed stream does, and a refusal ends the call', async () => {
  let requests = 0;
  const chat = open(chatTransport, async (request) => {
    const response = await handler(request);
    if (++requests !== 2) return response;
    await response.text();
    throw new TypeError('Lost');
  });
  await chat.sendMessage({ text: 'order' });
  await respond(chat);
  expect(runs).toHaveLength(1);
  chat.messages = chat.messages.slice(0, 1);
  await chat.resumeStream();
  await respond(chat, false);
  expect(await readEnd(chat)).toMatch(/^order output-error.*may have run/s);
  expect(runs).toHaveLength(1);
});

test('a write needs no approval after a lost response, but it does after a resumed stream', async () => {
  let requests = 0;
  const chat = open(chatTransport, async (request) => {
    const response = await handler(request);
    if (++requests !== 1) return response;
    await response.text();
    throw new TypeError('Lost');
  });
  await chat.sendMessage({ text: 'fill' });
  expect([runs.length, chat.approvalId]).toEqual([1, '']);
  chat.messages = chat.messages.slice(0, 1);
  await chat.resumeStream();
  await respond(chat, false);
  expect(await readEnd(chat)).toMatch(/^fill output-error.*may have run/s);
  expect(runs).toHaveLength(1);
});

test('a read runs in each page', async () => {
  await open(chatTransport).sendMessage({ text: 'shoot' });
  await open(chatTransport).resumeStream();
  expect(runs).toHaveLength(2);
});

test('a user cannot repeat a call that an operator has approved, and ends it with a message', async () => {
  const turn = await cadre.client.thread(id, { agent: 'desk' }).send('read fill');
  await until(() => turn.question('answer').then(Boolean, () => false));
  await turn.answer('answer', 'yes', await turn.question('answer'));
  const [first, second] = [open(chatTransport), open(chatTransport)];
  await first.resumeStream();
  const resumed = second.resumeStream();
  await until(() => second.lastMessage?.metadata?.waitsForOperator === true || second.approvalId !== '');
  expect([runs.length, second.approvalId]).toEqual([1, '']);
  await Promise.all([resumed, open(chatTransport).sendMessage({ text: 'Hello?' })]);
  expect(await readEnd(second)).toMatch(/fill output-error.*may have run/s);
});

test.each([200_000, 2_000_000])(
  'an output of %i bytes that a host refuses becomes an error',
  async (bytes) => {
    const chat = open(chatTransport, async (request) =>
      (await request.clone().text()).length > 100_000 ? new Response('', { status: 413 }) : handler(request),
    );
    await chat.sendMessage({ text: 'shoot' });
    await runs[0]?.('x'.repeat(bytes));
    expect(await readEnd(chat)).toMatch(/^shoot output-error.*too large/s);
  },
);
