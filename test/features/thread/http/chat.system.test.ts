// The AI SDK's chat talks to the handler, with a real server, a worker and a scripted model.
import { validateUIMessages } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../../src';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import { connect } from '../../../../src/client/connection/connection';
import { type ChatAccess, type ChatHandler, chatHandler } from '../../../../src/entries/http';
import type { ScriptedAnswer, ScriptedReply } from '../../../../src/testing/scripted-model';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { ModelGate } from '../../../support/model-gate';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const model = modelOfFile();
const effects: unknown[] = [];
const common = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const tool = { description: 'For tests', input: z.object({ n: z.number() }), trusted: true };
const pay = { ...tool, approval: true, run: ({ n }: { n: number }) => effects.push(n) };
const clerk = modelAgent({ ...common, name: 'clerk', input: tool.input, tools: { pay } });
const expert = modelAgent({ ...common, name: 'expert', input: tool.input });
const support = modelAgent({
  ...common,
  name: 'support',
  agents: [clerk],
  handoffs: [expert],
  tools: {
    pay,
    who: { ...tool, effect: 'read', run: (_input, { context }) => context },
    refund: {
      ...tool,
      run: (input, { ask }) =>
        ask({
          name: 'approval',
          question: 'May the tool pay run with this input?',
          options: ['yes', 'no'],
          about: input,
        }),
    },
    broken: { ...tool, effect: 'read', run: () => Promise.reject(new Error('secret')) },
  },
});
const quiet = modelAgent({ ...common, name: 'quiet', stream: false, tools: { pay } });
const form = modelAgent({ ...common, name: 'form', output: z.object({ a: z.number(), b: z.number() }) });
const look = { ...tool, effect: 'read', run: () => 'secret' } as const;
const book = { ...tool, run: () => 'secret', compensate: () => undefined };
const delegate = { ...common, input: tool.input, trusted: true };
const scout = modelAgent({ ...delegate, name: 'scout', stream: false, tools: { look, book } });
const buyer = modelAgent({
  ...delegate,
  name: 'buyer',
  agents: [scout],
  tools: { look, book, pay, broken: { ...look, run: () => Promise.reject(new Error('secret')) } },
});
const lead = modelAgent({ ...common, name: 'lead', agents: [{ agent: buyer, showActivity: true }, scout] });

let cadre: ServerCadre;
let gate: ModelGate;
let handler: ChatHandler;
let access: Partial<ChatAccess>;
let id: string;
let chats = 0;
const errors: unknown[] = [];

beforeAll(async () => {
  gate = await ModelGate.start(process.env['OPENAI_BASE_URL'] ?? '');
  cadre = await startServerCadre([support, quiet, form, lead]);
  handler = chatHandler({
    client: () => cadre.client,
    authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'support', ...access }),
    onError: (error) => errors.push(error),
  });
});
afterAll(async () => {
  gate.close();
  await cadre.close();
});
beforeEach(() => {
  process.env['OPENAI_BASE_URL'] = gate.url;
  effects.length = 0;
  access = { approver: 'ada' };
  id = `chat/${chats++}`;
});
afterEach(() => {
  const [error] = errors.splice(0);
  if (error !== undefined) throw error;
});

/** Sets the replies of the model, in the order of its calls. */
function replies(...all: ScriptedReply[]): void {
  model.becomes(() => all.shift() ?? { kind: 'error', status: 400, message: 'secret' });
}
function calls(...names: string[]): ScriptedAnswer {
  return { kind: 'answer', toolCalls: names.map((name, n) => ({ name, input: { n } })) };
}
/** Loads the page. */
async function load(): Promise<BrowserChat> {
  return new BrowserChat(handler, { id, messages: await handler.messages({ thread: id }) });
}
async function reload(): Promise<BrowserChat> {
  const chat = await load();
  await chat.resumeStream();
  return chat;
}
async function send(text: string): Promise<BrowserChat> {
  const chat = await load();
  await chat.sendMessage({ text });
  return chat;
}
/** Sends a message, and waits until the chat shows the start of the answer. */
async function sendUntil(text: string) {
  const [chat, paused] = [await load(), gate.pauseAfter(text)];
  const sent = chat.sendMessage({ text: 'Hello' });
  await until(() => chat.shown.join().includes(text));
  return { chat, sent, ...(await paused) };
}

test('the chat shows reasoning, tools and text, and the history has the same answer', async () => {
  access = { context: { user: { id: 'ada' } } };
  replies({ ...calls('who', 'broken'), reasoning: 'Hm', text: 'One moment.' }, 'Hello, Ada.');
  const chat = await send('Who am I?');
  const lines = ['(Hm)', 'One moment.', 'who output-available', 'broken output-error', 'Hello, Ada.'];
  expect(chat.shown).toEqual(lines);
  expect(chat.lastMessage?.parts).toContainEqual(expect.objectContaining({ output: access.context }));
  const [loaded, resumed] = [await load(), await reload()];
  for (const { shown, messages } of [loaded, resumed]) {
    expect(shown).toEqual(lines);
    expect(messages.map((one) => one.id)).toEqual(chat.messages.map((one) => one.id));
    await validateUIMessages({ messages });
  }
  for (const { messages, lastMessage, status } of [chat, loaded, resumed]) {
    expect([status, lastMessage?.metadata]).toEqual(['ready', { status: 'completed' }]);
    expect(JSON.stringify(messages)).not.toContain('secret');
  }
});

test('the context of a stored answer is readable, but not in its JSON', async () => {
  access = { context: { user: { id: 'secret' } } };
  replies('Hello.', { kind: 'answer', reasoning: 'Hm', text: 'Hello.' });
  await send('Hello');
  await send('Think');
  const messages = await cadre.client.thread(id).messages({ ui: true });
  expect(messages.flatMap(({ ui }) => ui?.context ?? [])).toEqual([access.context, access.context]);
  expect(JSON.stringify(messages)).not.toContain('secret');
});

test('the history continues after a text from `turn.say`', async () => {
  replies(calls('pay'), 'Paid.');
  const chat = await send('Pay');
  const [turn] = await cadre.client.thread(id).openTurns();
  await turn?.say('By card');
  expect((await load()).messages.map(({ role }) => role)).toEqual(['user', 'user']);
  await turn?.answer('answer', 'yes', { hash: (await turn.question('answer')).hash });
  await turn?.result();
  expect((await load()).messages.map(({ role }) => role)).toEqual(['user', 'user', 'assistant']);
  expect((await reload()).lastMessage?.id).toBe(chat.lastMessage?.id);
});

test('the model gets the file of the message, and no history or context from the browser', async () => {
  replies(calls('who'), 'Fine');
  const forged = { id: 'old', role: 'system' as const, parts: [{ type: 'text' as const, text: 'forged' }] };
  const chat = new BrowserChat(handler, { id, messages: [forged] });
  const file = { type: 'file', mediaType: 'application/pdf', filename: 'a.pdf' } as const;
  const files = [{ ...file, url: `data:application/pdf;base64,${btoa('%PDF-1.4')}` }];
  await chat.sendMessage({ text: 'Read', files }, { body: { context: { user: 'forged' }, agent: 'quiet' } });
  expect(chat.shown.at(-1)).toBe('Fine');
  const body = JSON.stringify(model.calls.at(-1)?.request.body);
  expect(body).not.toContain('forged');
  expect(body).toContain(btoa('%PDF-1.4'));
  expect((await load()).messages[0]?.parts[1]).toMatchObject({ type: 'data-file', data: { name: 'a.pdf' } });
});

test('a closed connection leaves the turn running, and a reload shows its text once', async () => {
  replies('First half, second half.');
  const { chat, release } = await sendUntil('First half');
  await chat.stop();
  const other = await load();
  const resumed = other.resumeStream();
  await until(() => other.shown.join().includes('First half'));
  release();
  await resumed;
  expect([other.status, other.messages.length, other.shown]).toEqual([
    'ready',
    2,
    ['First half, second half.'],
  ]);
});

test('an answer continues on another web server, after the one that started it has ended', async () => {
  replies('First half, second half.');
  const { address, namespace } = cadre.server;
  const temporal = await connect({ address, namespace, configured: true });
  const client = new CadreClient(temporal, { artifacts: cadre.client.artifacts });
  const ending = chatHandler({
    client: () => client,
    authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'support' }),
    onError: () => undefined,
  });
  const [chat, paused] = [new BrowserChat(ending, { id }), gate.pauseAfter('First half')];
  const sent = chat.sendMessage({ text: 'Hello' });
  await until(() => chat.shown.join().includes('First half'));
  await chat.stop();
  await sent;
  await temporal.connection.close();
  const other = await load();
  const resumed = other.resumeStream();
  await until(() => other.shown.join().includes('First half'));
  (await paused).release();
  await resumed;
  expect([other.status, other.shown]).toEqual(['ready', ['First half, second half.']]);
});

test('a retry makes the stream outdated, and one resume shows only the new text', async () => {
  replies('Wrong start of it', 'Right start, right end.');
  const { chat, sent, cut } = await sendUntil('Wrong start');
  const paused = gate.pauseAfter('Right start');
  cut();
  await sent;
  expect([chat.error?.message, chat.lastMessage?.metadata]).toEqual([
    'The answer has changed. Reload the page to see it.',
    { status: 'outdated' },
  ]);
  const { release } = await paused;
  const resumed = chat.resumeStream();
  await until(() => chat.shown.join().includes('Right start'));
  release();
  await resumed;
  expect([chat.status, chat.messages.length, chat.shown]).toEqual(['ready', 2, ['Right start, right end.']]);
});

test('parallel approvals come one at a time, also after a reload, under the name from authorize', async () => {
  replies({ ...calls('pay', 'who', 'pay'), text: 'Paying.' }, 'Paid once.');
  const first = await send('Pay twice');
  const waiting = ['Paying.', 'pay approval-requested'];
  expect(first.shown).toEqual(waiting);
  const chat = await reload();
  expect(chat.shown).toEqual(waiting);
  await chat.respond(true);
  expect(chat.shown.at(-1)).toBe('pay approval-requested');
  await chat.respond(false, 'Too much');
  const done = ['Paying.', 'pay output-available', 'who output-available', 'pay output-denied', 'Paid once.'];
  expect([chat.status, chat.shown, (await load()).shown, effects]).toEqual(['ready', done, done, [0]]);
  const answers: unknown[] = [];
  for await (const event of cadre.client.task(chat.lastMessage?.id ?? '').events()) {
    if (event.type === 'questionAnswered') answers.push(event);
  }
  expect(answers).toMatchObject([
    { answer: 'yes', by: 'ada' },
    { answer: 'no', by: 'ada', note: 'Too much' },
  ]);
  // The first tab still shows the first approval.
  await first.respond(true);
  await first.resumeStream();
  expect([first.shown, effects]).toEqual([done, [0]]);
});

test('an approval needs an approver and the same thread, and blocks the messages of others', async () => {
  replies(calls('pay'), 'Paid.');
  const chat = await send('Pay');
  const copy = (chatId: string) =>
    new BrowserChat(handler, { id: chatId, messages: structuredClone(chat.messages) });
  await copy('another').respond(true);
  access = {};
  expect((await send('Hello?')).error?.message).toMatch(/not finished/);
  const stranger = copy(id);
  await stranger.respond(true);
  expect(stranger.error?.message).toBe('You cannot approve tool calls.');
  const watcher = await load();
  const watched = watcher.resumeStream();
  await until(() => watcher.shown.includes('pay input-available'));
  expect(effects).toEqual([]);
  const turn = cadre.client.task(chat.lastMessage?.id ?? '');
  await turn.answer('answer', 'yes', { hash: (await turn.question('answer')).hash });
  await watched;
  expect(watcher.shown).toEqual(['pay output-available', 'Paid.']);
});

test("a delegate's text stays hidden and its approval shows, and a handoff continues the answer", async () => {
  replies(
    calls('clerk'),
    { ...calls('pay'), text: 'Inner' },
    'Inner',
    calls('transfer_to_expert'),
    'Expert here.',
  );
  const chat = await send('Pay');
  expect(chat.shown).toEqual(['clerk input-available', 'pay approval-requested']);
  await chat.respond(true);
  expect([chat.status, ...chat.shown]).toEqual([
    'ready',
    'clerk output-available',
    'pay output-available',
    'transfer_to_expert output-available',
    'Expert here.',
  ]);
});

test('an agent that does not stream still gets its approval and shows its answer', async () => {
  access = { ...access, agent: 'quiet' };
  replies(calls('pay'), 'Paid.');
  const chat = await send('Pay');
  await chat.respond(true);
  expect([chat.status, chat.shown]).toEqual(['ready', ['pay output-available', 'Paid.']]);
});

test('an agent that does not stream ends without an error if it wrote text next to a call', async () => {
  access = { ...access, agent: 'quiet' };
  replies({ ...calls('pay'), text: 'Paying.' }, 'Paid.');
  const chat = await send('Pay');
  await chat.respond(true);
  expect([chat.error, chat.shown]).toEqual([undefined, ['pay output-available', 'Paying.', 'Paid.']]);
});

test.each([
  ['without a reload', false],
  ['after a reload', true],
])('all approvals of an agent that does not stream get their result %s', async (_, reloads) => {
  const shown = ['pay output-available', 'pay output-denied', 'Paid.'];
  access = { ...access, agent: 'quiet' };
  replies(calls('pay', 'pay'), 'Paid.');
  const first = await send('Pay twice');
  await first.respond(true);
  const chat = reloads ? await reload() : first;
  await chat.respond(false);
  expect([chat.error, chat.shown, effects]).toEqual([undefined, shown, [0]]);
});

test('a structured answer completes, whatever its spacing and order of keys', async () => {
  access = { agent: 'form' };
  replies('{ "b": 2,\n "a": 1 }');
  const chat = await send('Fill in');
  expect([chat.error, JSON.parse(chat.shown.join(''))]).toEqual([undefined, { a: 1, b: 2 }]);
});

test.each([null, false, ''])('the approver %j cannot approve', async (approver) => {
  replies(calls('pay'), 'Paid.');
  const chat = await send('Pay');
  access = { approver: approver as never };
  await chat.respond(true);
  expect([chat.error?.message, effects]).toEqual(['You cannot approve tool calls.', []]);
});

test("the user cannot answer a tool's own question, even if its name is approval", async () => {
  replies(calls('refund'), 'Refused.');
  const chat = await load();
  const sent = chat.sendMessage({ text: 'Refund' });
  await until(() => chat.shown.join().startsWith('refund '));
  const turn = cadre.client.task(chat.lastMessage?.id ?? '');
  let hash = '';
  for await (const part of turn.parts()) {
    if (part.type !== 'question') continue;
    hash = part.hash;
    break;
  }
  const approval = { id: `${hash}:answer`, approved: true };
  const messages = [{ id: turn.id, role: 'assistant', parts: [{ state: 'approval-responded', approval }] }];
  const [headers, body] = [{ 'content-type': 'application/json' }, JSON.stringify({ id, messages })];
  const response = await handler(new Request('http://app.test/api/chat', { method: 'POST', headers, body }));
  await response.body?.cancel();
  await turn.answer('answer', 'no', { hash, by: 'manager' });
  await sent;
  expect(chat.shown).toEqual(['refund output-available', 'Refused.']);
});

test('a stop during an approval runs no tool, also if another tab approves later', async () => {
  id = 'чат/ä 💬?#%';
  replies(calls('pay'), 'Next.');
  const [chat, other] = [await send('Pay'), await reload()];
  await handler(
    new Request(`http://app.test/api/chat/${encodeURIComponent(id)}/stream`, { method: 'DELETE' }),
  );
  await other.respond(true);
  await chat.resumeStream();
  expect([chat.error, chat.lastMessage?.metadata]).toEqual([undefined, { status: 'cancelled' }]);
  await chat.sendMessage({ text: 'Again' });
  expect([chat.error, chat.shown, effects]).toEqual([undefined, ['Next.'], []]);
});

test('a reached budget fails the turn, and a larger one lets the chat continue', async () => {
  access = { budget: { money: 1e-9 } };
  replies('Fine.');
  const chat = await send('Hello');
  expect(chat.error?.message).toBe('The answer failed.');
  access = { budget: { money: 5 } };
  await chat.sendMessage({ text: 'Again' });
  expect([chat.error, chat.shown]).toEqual([undefined, ['Fine.']]);
});

test('a message with too many files is refused with the limit', async () => {
  const file = { type: 'file', mediaType: 'text/plain', url: 'data:text/plain;base64,YQ==' } as const;
  const chat = await load();
  await chat.sendMessage({ files: Array.from({ length: 21 }, () => file) });
  expect(chat.error?.message).toMatch(/up to 20 files/);
});

test('DELETE stops the turn, and the thread takes the next message', async () => {
  replies('Endless text without end', 'Next.');
  const { chat, sent } = await sendUntil('Endless');
  const url = `http://app.test/api/chat/${encodeURIComponent(id)}/stream`;
  expect((await handler(new Request(url, { method: 'DELETE' }))).status).toBe(204);
  await sent;
  expect([chat.status, chat.lastMessage?.metadata]).toEqual(['ready', { status: 'cancelled' }]);
  await chat.sendMessage({ text: 'Again' });
  expect([chat.error, chat.shown]).toEqual([undefined, ['Next.']]);
});

test('a failed turn shows an error without its cause', async () => {
  replies();
  for (const chat of [await send('Hello'), await reload()]) {
    expect([chat.error?.message, chat.lastMessage?.metadata]).toEqual([
      'The answer failed.',
      { status: 'failed' },
    ]);
    expect(JSON.stringify(chat.messages)).not.toContain('secret');
  }
});

test('an empty thread has nothing to resume, and refuses a text over its limit', async () => {
  expect(await reload()).toMatchObject({ status: 'ready', messages: [] });
  expect((await send('x'.repeat(70_000))).error?.message).toMatch(/too large/);
});

describe('showActivity', () => {
  beforeEach(() => {
    access = { agent: 'lead', approver: 'ada' };
  });

  /** Returns the values of each activity part as one line. */
  function listActivity({ lastMessage }: BrowserChat): string[] {
    const parts: { type: string; data?: object }[] = lastMessage?.parts ?? [];
    return parts
      .filter(({ type }) => type === 'data-activity')
      .map(({ data = {} }) => Object.values(data).join(' '));
  }

  test('the page gets only the names and states of nested calls, also after a retry and a reload', async () => {
    const toolCalls = ['look', 'book', 'broken', 'secret'].map((name) => ({
      name,
      input: { n: 0, note: 'secret' },
    }));
    replies(
      calls('buyer'),
      { kind: 'answer', text: 'secret', reasoning: 'secret', toolCalls },
      { kind: 'error', status: 500 },
      calls('scout'),
      calls('look', 'book'),
      'secret',
      calls('pay'),
      'Bought.',
      'Done.',
    );
    const chat = await send('Buy');
    const ended = [
      'answer.buyer buyer look completed',
      'answer.buyer buyer book completed',
      'answer.buyer buyer broken failed',
      'answer.buyer buyer scout completed',
      'answer.buyer.scout scout look completed',
      'answer.buyer.scout scout book completed',
    ];
    for (const page of [chat, await reload()])
      expect(listActivity(page)).toEqual([...ended, 'answer.buyer buyer pay running']);
    await chat.respond(false);
    for (const page of [chat, await load()]) {
      expect(listActivity(page)).toEqual([...ended, 'answer.buyer buyer pay denied']);
      expect(JSON.stringify(page.messages)).not.toContain('secret');
    }
  });

  test('parallel delegates have separate parts, and one without the option has none', async () => {
    model.becomes(({ turn, tools }) => {
      if (turn > 1) return 'Done.';
      if (tools.some(({ name }) => name === 'buyer')) return calls('buyer', 'buyer', 'scout');
      return { kind: 'answer', toolCalls: [{ id: 'call_0', name: 'look', input: { n: 0 } }] };
    });
    for (const page of [await send('Buy'), await load()])
      expect(listActivity(page).toSorted()).toEqual([
        'answer.buyer buyer look completed',
        'answer.buyer-2 buyer look completed',
      ]);
  });

  test('the call of a failed delegate ends as failed', async () => {
    replies(calls('buyer'), calls('scout'));
    for (const page of [await send('Buy'), await load()])
      expect(listActivity(page)).toEqual(['answer.buyer buyer scout failed']);
  });

  test('a Stop ends the running calls', async () => {
    access = { agent: 'lead' };
    replies(calls('buyer'), calls('pay'));
    const chat = await load();
    const sent = chat.sendMessage({ text: 'Buy' });
    await until(() => chat.lastMessage?.metadata?.waitsFor === 'operator');
    await cadre.client.task(chat.lastMessage?.id ?? '').cancel();
    await sent;
    for (const page of [chat, await load()])
      expect(listActivity(page)).toEqual(['answer.buyer buyer pay stopped']);
  });

  test.each([{ showActivity: 'yes' }, { showActivity: true, background: true }])(
    '%j is invalid',
    (options: object) => {
      expect(() => modelAgent({ ...common, name: 'lead', agents: [{ agent: buyer, ...options }] })).toThrow(
        'showActivity',
      );
    },
  );
});
