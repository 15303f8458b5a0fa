// Pages follow one thread while users type, click and change tabs.
import { lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses } from 'ai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { chatTransport } from '../../../../src/entries/chat';
import { type ChatAccess, type ChatMessage, chatHandler } from '../../../../src/entries/http';
import { ScriptedModel } from '../../../../src/testing';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

let effects: string[] = [];
let release: (() => void) | undefined;
const tool = { description: 'For tests', input: z.object({}), trusted: true };
const desk = modelAgent({
  name: 'desk',
  description: 'For tests',
  instructions: 'Help.',
  // A message in lower case names the tools to call.
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const at = messages.findLastIndex(({ role }) => role === 'user');
    const text = messages[at]?.text.split('\n').at(-1) ?? '';
    const name =
      /^[a-z]/.test(text) && text.split(' ')[messages.slice(at).filter(({ role }) => role === 'tool').length];
    return name ? { kind: 'answer', toolCalls: [{ name, input: {} }] } : `Re: ${text}`;
  }),
  tools: {
    book: { ...tool, run: () => effects.push('book'), compensate: () => void effects.push('cancel') },
    pay: { ...tool, approval: true, run: () => effects.push('pay') },
    read: { ...tool, effect: 'read', trusted: false, run: () => 'a web page' },
    hold: {
      ...tool,
      async run(_input, { stream, signal }) {
        stream({ type: 'data-word', data: 1, transient: true });
        await new Promise<void>((resolve) => signal.addEventListener('abort', (release = () => resolve())));
        stream({ type: 'data-word', data: 2, transient: true });
      },
    },
  },
});

let cadre: ServerCadre;
let id: string;
let chats = 0;
const stops: (() => void)[] = [];
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [desk] }).agents]);
});
beforeEach(() => {
  id = `chat-${chats++}`;
  [effects, release] = [[], undefined];
});
afterEach(() => stops.splice(0).forEach((stop) => stop()));
afterAll(() => cadre.close());

const textOf = ({ parts }: ChatMessage): string =>
  parts.map((part) => (part.type === 'text' ? part.text : '')).join('');

async function open(access: Partial<ChatAccess> = { approver: 'ada' }, first: ChatMessage[] = []) {
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent: 'desk', undo: true, ...access }),
  });
  const seen = {
    waiting: [] as string[],
    words: [] as unknown[],
    errors: [] as string[],
    losesResponse: false,
  };
  const transport = chatTransport({
    api: 'http://app.test/api/chat',
    async fetch(url, init) {
      const response = await handler(new Request(url, init));
      if (!seen.losesResponse || init.method !== 'POST') return response;
      seen.losesResponse = false;
      await response.text();
      return new Response('Bad Gateway', { status: 502 });
    },
  });
  const chat = new BrowserChat(handler, {
    id,
    transport,
    messages: [...first, ...(await handler.messages({ thread: id }))],
    sendAutomaticallyWhen: hasResponses,
    onData: ({ data }) => seen.words.push(data),
    onError: ({ message }) => seen.errors.push(message),
  });
  const window = new EventTarget();
  Reflect.set(globalThis, 'window', window);
  stops.push(
    transport.follow(chat, { onWaiting: (messages) => (seen.waiting = messages.map(textOf)) }),
    () => void chat.stop(),
  );
  Reflect.deleteProperty(globalThis, 'window');
  const texts = (): string[] => chat.messages.map(textOf);
  const shows = (text: string): Promise<void> =>
    until(() => texts().includes(text) && ['ready', 'error'].includes(chat.status));
  return {
    chat,
    seen,
    texts,
    shows,
    cancel: () => transport.cancel(id),
    transport,
    handler,
    focus: () => window.dispatchEvent(new Event('focus')),
  };
}

async function openHeld(text = 'hold') {
  const page = await open();
  void page.chat.sendMessage({ text });
  await until(() => page.seen.words.length === 1);
  return page;
}

test('a retry that would remove unseen turns is refused, and the page catches up', async () => {
  const laptop = await open();
  await laptop.chat.sendMessage({ text: 'Open?' });
  await (await open()).chat.sendMessage({ text: 'book' });
  await laptop.chat.regenerate();
  expect([effects, laptop.chat.error?.message]).toEqual([
    ['book'],
    expect.stringContaining('newer messages'),
  ]);
  await laptop.shows('Re: book');
  expect(laptop.texts()).toEqual(['Open?', 'Re: Open?', 'book', 'Re: book']);
  laptop.seen.losesResponse = true;
  await laptop.chat.regenerate();
  expect([effects, laptop.chat.error]).toEqual([['book', 'cancel', 'book'], undefined]);
});

test('the focus brings edits and undos from elsewhere, and keeps a greeting of the page', async () => {
  const page = await open(undefined, [
    { id: 'hi', role: 'assistant', parts: [{ type: 'text', text: 'Hi' }] },
  ]);
  for (const text of ['book', 'Monday']) await page.chat.sendMessage({ text });
  const [, , booked, monday] = page.chat.messages;
  await (await open({ undo: false })).chat.sendMessage({ text: 'Friday', messageId: monday?.id ?? '' });
  await cadre.client.task(booked?.id ?? '').undo();
  await until(async () => (await open()).chat.messages[1]?.metadata?.undone !== undefined);
  page.focus();
  await page.shows('Re: Friday');
  expect(page.texts()).toEqual(['Hi', 'book', 'Re: book', 'Friday', 'Re: Friday']);
  expect(page.chat.messages[2]?.metadata?.undone).toHaveLength(1);
});

test('messages wait behind an answer and a question that they have not seen, on each page', async () => {
  const { chat, seen, texts, shows } = await openHeld('hold pay');
  await Promise.all([chat.sendMessage({ text: 'One' }), chat.sendMessage({ text: 'Two' })]);
  expect([texts(), seen.waiting]).toEqual([
    ['hold pay', ''],
    ['One', 'Two'],
  ]);
  const other = await open();
  void other.chat.resumeStream();
  await until(() => other.seen.waiting.length === 2);
  release?.();
  await until(() => chat.approvalId !== '' && chat.status === 'ready');
  await chat.addToolApprovalResponse({ id: chat.approvalId, approved: true });
  await Promise.all([shows('Re: Two'), other.shows('Re: Two')]);
  expect(texts()).toEqual(['hold pay', 'Re: hold pay', 'One', 'Re: One', 'Two', 'Re: Two']);
  expect([other.texts(), other.seen.waiting]).toEqual([texts(), []]);
  expect([effects, seen.waiting, seen.words, seen.errors]).toEqual([['pay'], [], [1, 2], []]);
});

test('Stop withdraws the messages that its page shows as waiting, and a message right after it is answered', async () => {
  const { chat, seen, texts, shows, cancel } = await openHeld();
  await (await open()).chat.sendMessage({ text: 'Theirs' });
  await chat.sendMessage({ text: 'Mine' });
  await until(() => seen.waiting.length === 2);
  void cancel();
  await chat.sendMessage({ text: 'Next' });
  release?.();
  await shows('Re: Next');
  expect(texts().slice(2)).toEqual(['Next', 'Re: Next']);
  expect([chat.messages[1]?.metadata?.status, seen.errors, seen.waiting]).toEqual(['cancelled', [], []]);
});

test('Stop in an old tab leaves a later turn alone', async () => {
  const old = await open();
  await old.chat.sendMessage({ text: 'pay' });
  const page = await open();
  await page.chat.resumeStream();
  void page.chat.sendMessage({ text: 'book hold' });
  await until(() => release !== undefined);
  await old.cancel();
  release?.();
  await until(() => page.chat.status === 'ready');
  expect([effects, page.chat.lastMessage?.metadata?.status]).toEqual([['book'], 'completed']);
  expect(page.chat.messages[1]?.parts).toContainEqual(expect.objectContaining({ state: 'output-denied' }));
});

test.each([
  ['refuses a call that waits only because of untrusted text', 'read book', []],
  ['waits behind an approval of the staff', 'pay', ['pay']],
])('a typed message %s', async (_title, text, expected) => {
  const { chat, seen, shows } = await open({});
  void chat.sendMessage({ text });
  await until(() => chat.lastMessage?.metadata?.waitsForOperator === true);
  const turn = cadre.client.task(chat.lastMessage?.id ?? '');
  await chat.sendMessage({ text: 'Hello?' });
  expect(seen.waiting).toEqual(['Hello?']);
  if (text === 'pay') await turn.answer('answer', 'yes', { hash: (await turn.question('answer')).hash });
  await shows('Re: Hello?');
  expect(effects).toEqual(expected);
});

test('the eleventh waiting message is refused, and returns to the page with its error', async () => {
  const { chat, seen, texts, cancel } = await openHeld();
  await Promise.all(Array.from({ length: 11 }, (_, n) => chat.sendMessage({ text: `N${n}` })));
  expect([seen.waiting.length, seen.errors]).toEqual([
    10,
    [expect.stringContaining('10 messages are waiting')],
  ]);
  await cancel();
  release?.();
  await until(() => texts().at(-1) === 'N10' && chat.status === 'error');
  expect([texts().length, seen.waiting]).toEqual([3, []]);
});

test('two views that share a transport both get a running answer, and each can send', async () => {
  const { chat, transport, handler, shows } = await openHeld();
  const second = new BrowserChat(handler, {
    id,
    transport,
    messages: await handler.messages({ thread: id }),
  });
  void second.resumeStream();
  stops.push(transport.follow(second));
  await until(() => second.lastMessage?.metadata?.status === 'running');
  release?.();
  await shows('Re: hold');
  await until(() => second.status === 'ready');
  await second.sendMessage({ text: 'Two' });
  await shows('Re: Two');
  await chat.sendMessage({ text: 'Three' });
  await until(() => second.messages.length === 6);
  const texts = ['hold', 'Re: hold', 'Two', 'Re: Two', 'Three', 'Re: Three'];
  expect([chat.messages.map(textOf), second.messages.map(textOf)]).toEqual([texts, texts]);
});
