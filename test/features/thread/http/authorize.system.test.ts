// Actions, refusals and read-only visitors, with a real server, a worker and a scripted model.
import { randomUUID } from 'node:crypto';
import {
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { chatTransport } from '../../../../src/entries/chat';
import type { ChatIntent } from '../../../../src/features/thread/http/authorize';
import { listOpenQuestions } from '../../../../src/features/thread/http/approvals';
import { type ChatAccess, type ChatMessage, chatHandler } from '../../../../src/entries/http';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const API = 'http://app.test/api/chat';
const model = modelOfFile();
const tool = { description: 'For tests', input: z.object({}), trusted: true };
const paid: string[] = [];
const support = modelAgent({
  name: 'support',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  tools: {
    pay: { ...tool, approval: true, run: () => paid.push(id) },
    locate: { ...tool, effect: 'read' },
    erase: { ...tool, approval: true },
  },
});

let cadre: ServerCadre;
let id: string;
let intents: ChatIntent[];
let decide: (intent: ChatIntent) => Response | Partial<ChatAccess> | undefined;
const handler = chatHandler({
  client: () => cadre.client,
  files: { route: API },
  authorize(request, intent) {
    intents.push(intent);
    const readOnly = request.headers.has('visitor');
    const decision = decide(intent);
    if (decision instanceof Response) return decision;
    return { thread: id, agent: 'support', approver: 'ada', answerId: randomUUID(), readOnly, ...decision };
  },
});

beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [support] }).agents]);
});
afterAll(() => cadre.close());
beforeEach(() => {
  [id, intents, decide, paid.length] = [randomUUID(), [], () => undefined, 0];
  // A message that names a tool gets a call of it.
  model.becomes(({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    const [name] = (role === 'user' && /pay|locate|erase/.exec(text)) || [];
    return name ? { kind: 'answer', toolCalls: [{ name, input: {} }] } : 'Done.';
  });
});

const refuse = (status = 429): Response =>
  Response.json({ code: 'quota' }, { status, headers: { 'retry-after': '60' } });
const listChanges = (): string[] => intents.map(({ action }) => action).filter((one) => one !== 'read');
const user = (text: string): object => ({ id: 'm', role: 'user', parts: [{ type: 'text', text }] });

function post(body: object, headers: Record<string, string> = {}): Promise<Response> {
  const all = { 'content-type': 'application/json', ...headers };
  return handler(new Request(API, { method: 'POST', headers: all, body: JSON.stringify({ id, ...body }) }));
}

/** Admits `count` changes, and all reads. */
function limitTo(count: number): void {
  intents = [];
  decide = ({ action }) => (action !== 'read' && listChanges().length > count ? refuse() : undefined);
}

async function countQuestions(): Promise<number> {
  const [turn] = await cadre.client.thread(id).openTurns();
  return turn ? (await listOpenQuestions(turn)).length : 0;
}

type Host = (request: Request) => Promise<Response>;

/** `hosts` each handle one of the next POSTs in place of the handler. */
function open({ isVisitor = false, follows = true, messages = [] as ChatMessage[] } = {}) {
  const [hosts, errors, calls]: [Host[], Error[], string[]] = [[], [], []];
  const watches: Response[] = [];
  const transport = chatTransport({
    api: API,
    headers: isVisitor ? { visitor: 'yes' } : {},
    async fetch(url, init) {
      const response = await ((init.method === 'POST' && hosts.shift()) || handler)(new Request(url, init));
      if (new Headers(init.headers).get('cadre')?.includes('watches')) watches.push(response.clone());
      return response;
    },
  });
  const chat: BrowserChat = new BrowserChat(handler, {
    id,
    messages,
    transport,
    sendAutomaticallyWhen: (state) => hasResponses(state) || hasOutputs(state),
    onError: (error) => errors.push(error),
    onToolCall: ({ toolCall }) => void calls.push(toolCall.toolCallId),
  });
  if (follows) transport.follow(chat);
  const ends = (status: string) =>
    until(
      () => errors.length > 0 || (chat.status === 'ready' && chat.lastMessage?.metadata?.status === status),
    );
  const report = () => chat.addToolOutput({ tool: 'locate', toolCallId: calls.at(-1) ?? '', output: 'Oslo' });
  return { chat, transport, hosts, errors, calls, watches, ends, report };
}

const loseRequest: Host = () => Promise.reject(new TypeError('Load failed'));
const loseResponse: Host = async (request) => {
  const reader = (await handler(request)).body?.getReader();
  await reader?.read();
  await reader?.cancel();
  return new Response('Bad Gateway', { status: 502 });
};

describe('the action', () => {
  const message = user('Hello');
  const approval = { id: 'a:b', approved: true };
  const answer = { id: 'a', role: 'assistant', parts: [{ state: 'approval-responded', approval }] };

  test.each<[string, object]>([
    ['send', { messages: [message] }],
    [
      'send',
      {
        messages: [message],
        trigger: 'read',
        action: 'read',
        check: 'last',
        cadre: { id: 'p', watches: true },
      },
    ],
    ['edit', { messages: [message], messageId: 'm' }],
    ['regenerate', { messages: [message], trigger: 'regenerate-message' }],
    ['answer', { messages: [answer], check: 'last' }],
    ['answer', { trigger: 'job-approval', approval }],
    ['read', { messages: [message], trigger: 'reconnect' }],
    ['read', { messages: [answer], trigger: 'regenerate-message' }],
    ['read', { messages: [message], trigger: 'check', sent: { message: 'm' } }],
    ['read', { trigger: 'check', sent: { approval } }],
  ])('is %s for %j, and a visitor gets only reads', async (action, body) => {
    const response = await post(body, { visitor: 'yes' });
    expect(intents.map((one) => one.action)).toEqual([action]);
    expect(intents[0]?.message).toEqual(/send|edit|regenerate/.test(action) ? message : undefined);
    expect((await response.text()) === 'You can only read this chat.').toBe(action !== 'read');
    expect(await handler.messages({ thread: id }, { chatId: id })).toEqual([]);
  });
});

describe('a refusal', () => {
  test.each([200, 413, 429, 502, 503])(
    'with status %i reaches the page, and is not repeated',
    async (status) => {
      const refusal = refuse(status);
      decide = () => refusal;
      const { chat, transport } = open();
      await chat.sendMessage({ text: 'Hello' });
      const expected = {
        message: '{"code":"quota"}',
        statusCode: status,
        responseHeaders: { 'retry-after': '60' },
      };
      expect(chat.error).toMatchObject(expected);
      await expect(transport.cancel(id)).rejects.toMatchObject(expected);
      await expect(transport.reconnectToStream({ chatId: id })).rejects.toMatchObject(expected);
      expect(intents.map(({ action }) => action)).toEqual(['send', 'stop', 'read']);
    },
  );

  test("that is thrown reaches the SDK's default transport", async () => {
    decide = () => {
      throw refuse();
    };
    const chat = new BrowserChat(handler, { id });
    await chat.sendMessage({ text: 'Hello' });
    expect(chat.error?.message).toBe('{"code":"quota"}');
  });

  test('of a read ends the watch of a page', async () => {
    const logged = jest.spyOn(console, 'error').mockReturnValue();
    decide = () => refuse(503);
    // After a refused edit, the page asks for the messages that the SDK has removed.
    await open({ messages: [user('Hello') as ChatMessage] }).chat.sendMessage({ text: 'Hi', messageId: 'm' });
    await until(() => logged.mock.calls.length > 0);
    logged.mockRestore();
    expect(intents.map(({ action }) => action)).toEqual(['edit', 'read']);
  });

  test('of an output does not make the page run its tool again', async () => {
    const { chat, calls, errors, watches, report, ends } = open();
    await chat.sendMessage({ text: 'locate' });
    limitTo(0);
    await report();
    const resume = jest.spyOn(chat, 'resumeStream');
    await until(() => watches.length > 0);
    await watches[0]?.text();
    await new Promise((done) => setTimeout(done, 50));
    expect(resume).not.toHaveBeenCalled();
    expect([calls.length, chat.status, listChanges()]).toEqual([1, 'error', ['answer']]);
    errors.length = 0;
    limitTo(1);
    await chat.sendMessage();
    await ends('completed');
    expect(chat.shown).toEqual(['locate output-available', 'Done.']);
  });
});

describe('with a quota that its request uses up', () => {
  test.each([true, false])(
    'a page (followed: %s) gets each answer after a lost response',
    async (follows) => {
      const { chat, hosts, errors, ends, report } = open({ follows });
      const steps: [string, () => unknown, string][] = [
        ['send', () => chat.sendMessage({ text: 'pay' }), 'waiting'],
        ['answer', () => chat.respond(true), 'completed'],
        [
          'edit',
          () => chat.sendMessage({ text: 'locate', messageId: chat.messages[0]?.id ?? '' }),
          'waiting',
        ],
        ['answer', report, 'completed'],
        ['regenerate', () => chat.regenerate(), 'waiting'],
        ['send', () => chat.sendMessage({ text: 'Never mind' }), 'completed'],
      ];
      for (const [action, act, status] of steps) {
        limitTo(1);
        hosts.push(loseResponse);
        await act();
        await ends(status);
        expect([errors, listChanges()[0]]).toEqual([[], action]);
        if (follows) expect(listChanges()).toEqual([action]);
      }
      // The last message may still wait for the turn whose call it has denied. The page then shows the end of that turn first.
      await until(() => errors.length > 0 || chat.messages.length === 4);
      await ends('completed');
      expect([errors, paid, chat.shown]).toEqual([[], [id], ['Done.']]);
      if (follows) expect(listChanges()).toEqual(['send']);
    },
  );

  test('lost requests are repeated', async () => {
    const { chat, hosts, errors, ends, report } = open();
    for (const [text, answer] of [
      ['pay', () => chat.respond(true)],
      ['locate', report],
    ] as const) {
      limitTo(2);
      hosts.push(loseRequest);
      await chat.sendMessage({ text });
      hosts.push(loseRequest);
      await answer();
      await ends('completed');
      expect([errors, listChanges()]).toEqual([[], ['send', 'answer']]);
    }
  });

  test('a message that arrives after the first check gets its answer', async () => {
    const { chat, hosts, errors } = open();
    limitTo(1);
    let late: Request;
    hosts.push(
      (request) => loseRequest((late = request)),
      handler,
      (request) => loseResponse(late).then(() => handler(request)),
    );
    await chat.sendMessage({ text: 'Hello' });
    expect([errors, chat.shown]).toEqual([[], ['Done.']]);
    expect(intents.map(({ action }) => action)).toEqual(['read', 'send', 'send', 'read']);
  });

  test('a message is repeated if the handler knows no check', async () => {
    const { chat, hosts, errors } = open();
    hosts.push(loseResponse, async (request) =>
      post({ ...((await request.json()) as object), trigger: 'unknown' }),
    );
    await chat.sendMessage({ text: 'Hello' });
    expect([errors, chat.shown, listChanges()]).toEqual([[], ['Done.'], ['send', 'send']]);
    expect(await cadre.client.thread(id).messages()).toHaveLength(2);
  });
});

test('a read neither approves nor refuses another run of a browser call', async () => {
  const [first, second] = [open(), open()];
  await first.chat.sendMessage({ text: 'erase' });
  await first.chat.addToolApprovalResponse({ id: first.chat.approvalId, approved: true });
  await until(() => first.calls.length > 0);
  await second.chat.resumeStream();
  const { approvalId, lastMessage } = second.chat;
  expect(approvalId).toMatch(/^again-/);
  for (const approved of [true, false]) {
    const responded = { state: 'approval-responded', approval: { id: approvalId, approved } };
    const parts = lastMessage?.parts.map((part) => ('toolCallId' in part ? { ...part, ...responded } : part));
    const text = await (await post({ trigger: 'reconnect', messages: [{ ...lastMessage, parts }] })).text();
    expect(text).toContain(`"approvalId":"${approvalId}"`);
  }
  await first.transport.cancel(id);
});

test('a visitor follows an answer and loads its files, and leaves the approval and the call to the owner', async () => {
  const owner = open();
  const file = {
    type: 'file',
    mediaType: 'text/plain',
    url: `data:text/plain;base64,${btoa('Note')}`,
  } as const;
  await owner.chat.sendMessage({ text: 'erase', files: [file] });
  const messages = await handler.messages({ thread: id, readOnly: true }, { chatId: id });
  const link = messages[0]?.parts.find((part) => part.type === 'file')?.url ?? '';
  expect(await (await handler(new Request(link, { headers: { visitor: 'yes' } }))).text()).toBe('Note');

  const visitor = open({ isVisitor: true, messages });
  void visitor.chat.resumeStream();
  await until(() => visitor.chat.lastMessage?.metadata?.waitsForOperator === true);
  expect(visitor.chat.approvalId).toBe('');
  await expect(visitor.transport.cancel(id)).rejects.toMatchObject({ statusCode: 403 });

  // The owner's tab approves, and is slow to ask for its call.
  const [turn] = await cadre.client.thread(id).openTurns();
  const [hash = '', step = ''] = owner.chat.approvalId.split(':');
  await turn?.answer(step, 'yes', { hash });
  await until(async () => (await countQuestions()) > 0);
  await new Promise((done) => setTimeout(done, 1500));
  await owner.chat.addToolApprovalResponse({ id: owner.chat.approvalId, approved: true });
  await until(() => owner.calls.length + visitor.calls.length > 0);
  expect([owner.calls.length, visitor.calls]).toEqual([1, []]);
  await owner.ends('waiting');
  await owner.chat.addToolOutput({ tool: 'erase', toolCallId: owner.calls[0] ?? '', output: 'Erased' });
  await visitor.ends('completed');
  expect([visitor.chat.shown, visitor.errors]).toEqual([['erase output-available', 'Done.'], []]);
});
