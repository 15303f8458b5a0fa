// Retry, edit, Stop and bad content, with the AI SDK's chat, a real server, a worker and a strict model.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { modelAgent, storeFile } from '../../../../src';
import { type ChatAccess, type ChatHandler, chatHandler } from '../../../../src/entries/http';
import type { ScriptedReply, ScriptedRequest } from '../../../../src/testing/scripted-model';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { longTest } from '../../../support/long-test';
import { ModelGate } from '../../../support/model-gate';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const model = modelOfFile();
const effects: string[] = [];
const common = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const input = z.object({ day: z.string() });
const tool = { description: 'For tests', input, trusted: true };
const run = ({ day }: { day: string }): number => effects.push(day);
const clerk = modelAgent({ ...common, name: 'clerk', input });
const support = modelAgent({
  ...common,
  name: 'support',
  agents: [{ agent: clerk, approval: true }],
  tools: {
    book: { ...tool, run, compensate: (undo) => void effects.push(`cancel ${undo.input.day}`) },
    mail: { ...tool, run },
    hang: { ...tool, run: (one, { signal }) => (run(one), delay(600_000, undefined, { signal })) },
    pay: { ...tool, run, approval: true },
  },
});

let cadre: ServerCadre;
let gate: ModelGate;
let handler: ChatHandler;
let access: Partial<ChatAccess>;
let id: string;
let chats = 0;
let isRefused: (request: ScriptedRequest) => boolean;
const errors: unknown[] = [];

/** Calls the tools that the message names, as in "book mail Friday". */
function reply(request: ScriptedRequest): ScriptedReply {
  if (isRefused(request)) return { kind: 'error', status: 400, message: 'Unsupported content' };
  const last = request.messages.at(-1);
  const words = last?.role === 'user' ? last.text.split(' ') : [];
  const names = words.filter((word) => request.tools.some(({ name }) => name === word));
  if (names.length === 0) return 'First half, second half.';
  return { kind: 'answer', toolCalls: names.map((name) => ({ name, input: { day: words.at(-1) } })) };
}

beforeAll(async () => {
  gate = await ModelGate.start(process.env['OPENAI_BASE_URL'] ?? '');
  cadre = await startServerCadre([support]);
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
  isRefused = () => false;
  id = `chat-${chats++}`;
  model.becomes(reply);
});
afterEach(() => {
  const [error] = errors.splice(0);
  if (error !== undefined) throw error;
});

async function load(): Promise<BrowserChat> {
  return new BrowserChat(handler, { id, messages: await handler.messages({ thread: id }) });
}
async function send(...texts: string[]): Promise<BrowserChat> {
  const chat = await load();
  for (const text of texts) await chat.sendMessage({ text });
  return chat;
}
function edit(chat: BrowserChat, text: string, index = -2): Promise<void> {
  return chat.sendMessage({ text, messageId: chat.messages.at(index)?.id ?? '' });
}
/** Returns the conversation that the model got last. */
function lastPrompt(): string {
  return (model.calls.at(-1)?.request.messages ?? []).map(({ text }) => text).join('\n');
}
async function userTexts(): Promise<string[]> {
  const messages = await cadre.client.thread(id).messages();
  return messages.filter(({ role }) => role === 'user').map(({ text }) => text);
}
function imageOf(name: string) {
  const pixel =
    'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';
  return fileOf(`${name}.png`, 'image/png', atob(pixel) + name);
}
function fileOf(filename: string, mediaType: string, content: string) {
  return { type: 'file', mediaType, filename, url: `data:${mediaType};base64,${btoa(content)}` } as const;
}

test('an edit removes the later turns, and the model reads which of their effects remain', async () => {
  const chat = await send('Hello', 'book Friday', 'Thanks');
  const replaced = chat.messages[3]?.id ?? '';
  await edit(chat, 'Is Monday free?', 2);
  expect([chat.error, effects, await userTexts()]).toEqual([
    undefined,
    ['Friday'],
    ['Hello', 'Is Monday free?'],
  ]);
  expect(lastPrompt()).toMatch(/^Hello\n.*their effects remain.*\n- book.*Friday.*Monday free\?$/s);
  expect(lastPrompt()).not.toContain('Thanks');
  expect((await load()).messages.map((one) => one.id)).toEqual(chat.messages.map((one) => one.id));
  expect((await cadre.client.task(replaced).describe()).state.phase.kind).toBe('completed');
});

test('an edit with undo cancels Friday before it books Monday, also a second time', async () => {
  access = { undo: true };
  const chat = await send('book mail Friday');
  await edit(chat, 'book Monday');
  expect(lastPrompt()).toMatch(/were undone.*\n- book.*Friday.*\n.*were not undone.*\n- mail.*Friday/);
  await edit(chat, 'book Sunday');
  expect(effects.slice(2)).toEqual(['cancel Friday', 'Monday', 'cancel Monday', 'Sunday']);
  expect([chat.error, await userTexts()]).toEqual([undefined, ['book Sunday']]);
  expect(lastPrompt()).toMatch(/- mail.*Friday/);
});

test('a repeated replacement counts once, and does not reset the budget', async () => {
  const thread = cadre.client.thread(id, { agent: 'support', budget: { steps: 2 } });
  await (await thread.send('Hello', { id: 'a' })).result();
  const calls = model.calls.length;
  const replace = () => thread.send('Hi', { id: 'b', replaces: 'a' });
  const first = await replace();
  await first.result();
  expect([(await replace()).id, model.calls.length - calls, await userTexts()]).toEqual([
    first.id,
    1,
    ['Hi'],
  ]);
  const third = thread.send('Hey', { replaces: 'b' }).then((turn) => turn.result());
  await expect(third).rejects.toThrow(/budget/i);
  await expect(thread.send('Hey', { replaces: 'unknown' })).rejects.toMatchObject({ type: 'InputInvalid' });
});

test('Retry answers a failed message, and regenerate replaces an answer', async () => {
  isRefused = () => true;
  const chat = await send('Hello');
  expect(chat.error?.message).toBe('The answer failed.');
  isRefused = () => false;
  for (const _ of [1, 2]) {
    const calls = model.calls.length;
    await chat.regenerate();
    expect([chat.error, chat.shown, lastPrompt()]).toEqual([
      undefined,
      ['First half, second half.'],
      'Hello',
    ]);
    expect([model.calls.length - calls, (await load()).messages.length]).toEqual([1, 2]);
  }
});

longTest('an undone turn is marked in the history, and the next turn reads of it', async () => {
  const chat = await send('book Friday');
  await (await cadre.client.task(chat.lastMessage?.id ?? '').undo()).result();
  expect((await load()).lastMessage?.metadata?.undone).toHaveLength(1);
  await chat.sendMessage({ text: 'And now?' });
  expect(lastPrompt()).toMatch(/were undone.*\n- book.*Friday/);
});

longTest('the calls that a failed turn has undone are marked in its stream', async () => {
  isRefused = ({ messages }) => messages.at(-1)?.role === 'tool';
  const chat = await send('book Friday');
  expect(effects).toEqual(['Friday', 'cancel Friday']);
  for (const { lastMessage } of [chat, await load()])
    expect(lastMessage?.metadata).toEqual({ status: 'failed', undone: [expect.any(String)] });
});

longTest('Stop keeps the half answer for the page and for the model', async () => {
  const [chat, paused] = [await load(), gate.pauseAfter('First half')];
  const sent = chat.sendMessage({ text: 'Hello' });
  await Promise.all([paused, until(() => chat.shown.join().includes('First half'))]);
  await handler(new Request(`http://app.test/api/chat/${id}/stream`, { method: 'DELETE' }));
  await sent;
  expect((await load()).shown).toEqual([expect.stringMatching(/^First half/)]);
  await chat.sendMessage({ text: 'Go on' });
  expect(lastPrompt()).toMatch(/^Hello\nFirst half/);
  expect(lastPrompt()).not.toContain('second half');
});

test('after a Stop during a write tool, an edit tells the model that the call may have run', async () => {
  const chat = await load();
  const sent = chat.sendMessage({ text: 'hang Friday' });
  await until(() => effects.length > 0);
  await handler(new Request(`http://app.test/api/chat/${id}/stream`, { method: 'DELETE' }));
  await sent;
  await edit(chat, 'Hello');
  expect(lastPrompt()).toMatch(/- hang.*Friday.*may have run/);
});

longTest('a call that was stopped before its approval is not an effect', async () => {
  const chat = await send('pay Friday');
  await handler(new Request(`http://app.test/api/chat/${id}/stream`, { method: 'DELETE' }));
  await chat.resumeStream();
  await edit(chat, 'Hello');
  expect(lastPrompt()).toBe('Hello');
});

test('a message during an own approval refuses the call, and is answered', async () => {
  const chat = await send('pay Friday', 'No, wait');
  expect([chat.error, chat.shown, effects]).toEqual([undefined, ['First half, second half.'], []]);
  expect([lastPrompt().split('\n').at(-1), await userTexts()]).toEqual([
    'No, wait',
    ['pay Friday', 'No, wait'],
  ]);
});

longTest('of messages from four tabs at once, one is accepted', async () => {
  const tabs = await Promise.all([1, 2, 3, 4].map(load));
  const paused = gate.pauseAfter('First half');
  const sent = tabs.map((tab, index) => tab.sendMessage({ text: `Tab ${index}` }));
  await until(() => tabs.filter(({ error }) => error?.message.includes('not finished')).length === 3);
  (await paused).release();
  await Promise.all(sent);
  expect(await userTexts()).toHaveLength(1);
});

test('the browser approves a delegate only if authorize allows it', async () => {
  access = { approver: 'ada', approvesDelegates: true };
  const chat = await send('clerk Friday');
  expect(chat.shown).toEqual(['clerk approval-requested']);
  let hasResponse = false;
  const watched = (request: Request) => handler(request).finally(() => (hasResponse = true));
  const other = new BrowserChat(watched, { id, messages: structuredClone(chat.messages) });
  access = { approver: 'ada' };
  void other.addToolApprovalResponse({ id: other.approvalId, approved: true });
  await until(() => hasResponse);
  await other.stop();
  access = { approver: 'ada', approvesDelegates: true };
  const allowed = await load();
  await allowed.resumeStream();
  expect(allowed.shown).toEqual(['clerk approval-requested']);
  await allowed.respond(true);
  expect(allowed.shown).toEqual(['clerk output-available', 'First half, second half.']);
});

longTest('an old image that the provider begins to refuse is hidden, and no text is', async () => {
  const chat = await load();
  await chat.sendMessage({ text: 'Look', files: [imageOf('cat')] });
  expect(chat.error).toBeUndefined();
  await chat.sendMessage({ text: 'Remember 42' });
  isRefused = ({ messages }) => messages.some(({ files }) => files !== undefined);
  await chat.sendMessage({ text: 'Which number?' });
  expect(chat.error).toBeUndefined();
  expect(lastPrompt()).toMatch(/Look.*cat\.png is hidden.*Remember 42/s);
});

longTest('of two old images, only the refused one is hidden', async () => {
  const chat = await load();
  const [bad, good] = [imageOf('bad'), imageOf('good')];
  for (const file of [bad, good]) await chat.sendMessage({ text: 'Look', files: [file] });
  expect(chat.error).toBeUndefined();
  isRefused = ({ body }) => JSON.stringify(body).includes(bad.url);
  await chat.sendMessage({ text: 'And?' });
  expect(lastPrompt().match(/\w+\.png is hidden/g)).toEqual(['bad.png is hidden']);
});

longTest('Retry recovers from an old text that the provider begins to refuse', async () => {
  const chat = await send('Poison', 'Remember 42');
  isRefused = ({ messages }) => messages.some(({ text }) => text === 'Poison');
  await chat.sendMessage({ text: 'Which number?' });
  await chat.regenerate();
  await chat.regenerate();
  expect([chat.error, lastPrompt()]).toEqual([undefined, expect.stringContaining('Remember 42')]);
});

test('a reference to a file that is gone is refused by name', async () => {
  const thread = cadre.client.thread(id, { agent: 'support' });
  const stored = await storeFile(cadre.client.artifacts, new File(['a'], 'a.png', { type: 'image/png' }));
  const files = [{ ...stored, artifact: `sha256:${'0'.repeat(64)}` }];
  await expect(thread.send('Look', { files })).rejects.toThrow(/"a\.png".* is not in the store/);
  expect(await (await thread.send('Hello')).result()).toBe('First half, second half.');
});

test('another owner can neither read nor stop a chat', async () => {
  access = { owner: 'eve' };
  await send('Hello');
  access = { owner: 'bob' };
  for (const method of ['GET', 'DELETE'])
    expect((await handler(new Request(`http://app.test/api/chat/${id}/stream`, { method }))).status).toBe(
      403,
    );
});

longTest('turns that fail during an outage hide nothing', async () => {
  const chat = await send('Remember 42');
  isRefused = () => true;
  for (const text of ['One', 'Two', 'Three']) await chat.sendMessage({ text });
  isRefused = () => false;
  await chat.sendMessage({ text: 'Four' });
  expect(lastPrompt()).toMatch(/Remember 42.*One.*Two.*Three.*Four/s);
});

longTest(
  'a text file reaches the model as text or as a note, and an archive is refused by name',
  async () => {
    const chat = await load();
    await chat.sendMessage({
      text: 'Read',
      files: [
        fileOf('a.csv', 'text/csv', 'city;n\r\nK\xc3\xb6ln;1'),
        fileOf('b.csv', 'text/csv', 'city;n\r\nK\xf6ln;1'),
      ],
    });
    expect(lastPrompt()).toMatch(/a\.csv.*Köln;1.*b\.csv.* is not valid UTF-8 in line 2/s);
    await chat.sendMessage({ text: 'Unpack', files: [fileOf('a.zip', 'application/zip', 'PK\x03\x04\0\0')] });
    expect(chat.error?.message).toMatch(/"a\.zip" \(application\/zip\) cannot be read/);
    expect(await userTexts()).toEqual(['Read']);
  },
);

test("an owner's list has only their threads, the latest first, and old ones join", async () => {
  const say = async (thread: string, text: string, owner?: string) =>
    (await cadre.client.thread(thread, { agent: 'support', ...(owner && { owner }) }).send(text)).result();
  const list = async (owner: string) =>
    (await cadre.client.threads({ owner })).map((thread) => `${thread.id}: ${thread.first.text}`);
  await say('old', 'Before owners');
  await say('new', 'Mine', 'ada');
  await say('other', 'Theirs', 'ada/2');
  expect(await list('ada')).toEqual(['new: Mine']);
  await say('old', 'Again', 'ada');
  await expect(say('old', 'Stolen', 'ada/2')).rejects.toMatchObject({ type: 'InputInvalid' });
  expect([await list('ada'), await list('ada/2'), await list('Ada')]).toEqual([
    ['old: Before owners', 'new: Mine'],
    ['other: Theirs'],
    [],
  ]);
});
