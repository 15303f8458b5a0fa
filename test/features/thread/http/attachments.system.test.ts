// Messages with files, links, data parts, metadata and the body. The blob stores are local servers.
import { once } from 'node:events';
import { type Server, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { isToolUIPart } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTeam, file as fileSchema, modelAgent, storeFile } from '../../../../src';
import { type ChatHandler, type ChatHandlerOptions, chatHandler } from '../../../../src/entries/http';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

jest.mock('node:dns/promises', () => ({ lookup: async () => [{ address: '127.0.0.1' }] }));

const model = modelOfFile();
const support = modelAgent({
  name: 'support',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
});
/** The contents that the clerk's tools have received. */
const filed: string[] = [];
const input = z.object({ note: fileSchema({ accept: ['text/plain'] }) });
const filer = defineAgent({
  name: 'filer',
  description: 'For tests',
  input,
  output: z.number(),
  act: async ({ note }, { artifacts }) => filed.push(Buffer.from(await artifacts.get(note)).toString()),
});
const clerk = modelAgent({
  name: 'clerk',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'File notes.',
  agents: [{ agent: filer, background: true }],
  tools: {
    publish: {
      description: 'For tests',
      input,
      approval: true,
      trusted: true,
      run: async ({ note }, { artifacts }) => filed.push(Buffer.from(await artifacts.get(note)).toString()),
      compensate: () => undefined,
    },
  },
});
const text = { type: 'text', text: 'Read this.' };
const cart = { type: 'data-cart', id: 'c', data: { items: [1, 2] } };
const linked = (url: unknown) => ({ type: 'file', mediaType: 'text/plain', filename: 'ä.txt', url });
const inline = (content: string) => linked(`data:text/plain;base64,${btoa(content)}`);
const served = linked(expect.stringMatching(/^\/api\/chat\/chat%2F\d+\/files\//));

const servers: Server[] = [];
const fetched: string[] = [];
let cadre: ServerCadre;
let handler: ChatHandler;
let blobs: string;
let unlisted: string;
let user: string | undefined;
let id: string;
let chats = 0;

async function startStore(): Promise<string> {
  const server = createServer(({ url = '' }, response) => {
    fetched.push(url);
    if (url === '/moved') response.writeHead(302, { location: '/blob' });
    if (url === '/away') response.writeHead(302, { location: `${unlisted}/blob` });
    if (url === '/gone') response.writeHead(404);
    response.end(url.startsWith('/large') ? 'x'.repeat(60_000) : 'from the store');
  });
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function makeHandler(options: Partial<ChatHandlerOptions> = {}): ChatHandler {
  return chatHandler({
    client: () => cadre.client,
    authorize: (_request, { chatId }) =>
      user ? { thread: `${user}/${chatId}`, agent: 'support' } : undefined,
    maxMessageBytes: 100_000,
    ...options,
  });
}

beforeAll(async () => {
  [blobs, unlisted, cadre] = await Promise.all([
    startStore(),
    startStore(),
    startServerCadre([support, ...defineTeam({ agents: [clerk] }).agents]),
  ]);
});
afterAll(async () => {
  for (const server of servers) server.close();
  await cadre.close();
});
beforeEach(() => {
  handler = makeHandler({ files: { route: '/api/chat', origins: [blobs] } });
  user = 'ada';
  id = `chat/${chats++}`;
  fetched.length = 0;
  model.becomes(() => 'Read.');
});

const history = () => handler.messages({ thread: `${user}/${id}` }, { chatId: id });
const get = (url = '') => handler(new Request(new URL(url, 'http://app.test')));
const links = async () =>
  ((await history())[0]?.parts ?? []).flatMap((part) => (part.type === 'file' ? [part.url] : []));
const contents = async () => Promise.all((await links()).map(async (url) => (await get(url)).text()));
const lastPrompt = () => JSON.stringify(model.calls.at(-1)?.request.messages);

/** Returns the status and the text of the response. */
async function send(parts: unknown[], fields: object = {}, extra: object = {}): Promise<string> {
  const body = JSON.stringify({ id, messages: [{ id: 'm', role: 'user', parts, ...fields }], ...extra });
  const headers = { 'content-type': 'application/json' };
  const response = await handler(new Request('http://app.test/api/chat', { method: 'POST', headers, body }));
  return `${response.status} ${await response.text()}`;
}

async function reloadAndRegenerate(): Promise<void> {
  const before = await history();
  const chat = new BrowserChat(handler, { id, messages: before });
  await chat.regenerate();
  expect(chat.error).toBeUndefined();
  expect(chat.lastMessage?.id).not.toBe(before.at(-1)?.id);
}

test('the history has the message as the page sent it, also after a regeneration', async () => {
  await send([inline('one'), cart, text, inline('two')], {
    metadata: { at: 1, status: 'failed', undone: ['x'] },
  });
  const expected = { id: 'm', role: 'user', parts: [served, cart, text, served], metadata: { at: 1 } };
  expect((await history())[0]).toEqual(expected);
  await reloadAndRegenerate();
  expect((await history())[0]).toEqual(expected);
  expect(await contents()).toEqual(['one', 'two']);
  expect(lastPrompt()).toMatch(/one.*two/);
  expect(lastPrompt()).not.toContain('items');
});

test('without `files`, files are `data-file` parts at the end, and a regeneration keeps them', async () => {
  handler = makeHandler();
  await send([inline('one'), inline('two'), cart, text]);
  await reloadAndRegenerate();
  const named = { type: 'data-file', data: { name: 'ä.txt', mediaType: 'text/plain' } };
  expect((await history())[0]?.parts).toEqual([cart, { ...text, state: 'done' }, named, named]);
  expect(lastPrompt()).toMatch(/one.*two/);
});

test('an edit keeps one of two files with the same name, and another changes only the metadata', async () => {
  await send([inline('one'), inline('two'), text]);
  const parts = [inline('three'), linked((await links())[1]), text];
  await send(parts, {}, { messageId: 'm' });
  await send(parts, { metadata: { at: 2 } }, { messageId: 'm' });
  expect(await contents()).toEqual(['three', 'two']);
  expect((await history())[0]?.metadata).toEqual({ at: 2 });
});

test('a plain text stores nothing more, and `authorize` gets the rest of the body', async () => {
  const authorize = jest.fn(() => ({ thread: id, agent: 'support' }));
  handler = makeHandler({ authorize });
  await send([text], {}, { tags: ['a', 'b'] });
  expect(authorize).toHaveBeenCalledWith(expect.anything(), {
    chatId: id,
    action: 'send',
    message: { id: 'm', role: 'user', parts: [{ type: 'text', text: 'Read this.' }] },
    body: { id, tags: ['a', 'b'] },
  });
  const [message] = await cadre.client.thread(id).messages({ ui: true });
  expect(message).not.toHaveProperty('ui');
});

test('a file is served in a sandbox, and only from its own thread', async () => {
  await send([inline('one')]);
  const [url] = await links();
  expect(Object.fromEntries((await get(url)).headers)).toMatchObject({
    'content-type': 'text/plain',
    'x-content-type-options': 'nosniff',
    'content-security-policy': expect.stringMatching(/^sandbox;/),
    'cache-control': 'private, no-store',
  });
  user = undefined;
  expect((await get(url)).status).toBe(403);
  user = 'bob';
  expect(await send([linked(url)])).toMatch(/^409/);
  await send([inline('other')]);
  expect((await get(url)).status).toBe(404);
});

test('a stored file in the metadata or in a data part is only data', async () => {
  const file = await storeFile(cadre.client.artifacts, new File(['secret'], 'a.txt'));
  await send([text, { type: 'data-note', data: file }], { metadata: file });
  await reloadAndRegenerate();
  expect(lastPrompt()).not.toContain('secret');
  expect(await links()).toEqual([]);
});

test('a link is fetched after `authorize`, and not again for a repetition or a regeneration', async () => {
  const parts = [linked(`${blobs}/moved`), text];
  user = undefined;
  expect([await send(parts), fetched]).toEqual([expect.stringMatching(/^403/), []]);
  user = 'ada';
  for (const extra of [{}, {}, { trigger: 'regenerate-message' }])
    expect(await send(parts, {}, extra)).toMatch(/^200/);
  expect(fetched).toEqual(['/moved', '/blob']);
  expect((await history())[0]?.parts).toEqual([served, text]);
  expect(await contents()).toEqual(['from the store']);
});

test('links that leave the origins, are missing or are too large together are refused', async () => {
  expect(await send([linked(`${unlisted}/blob`)])).toMatch(/^400.*files.origins/);
  expect(await send([linked(`${blobs}/away`)])).toMatch(/^400.*redirects/);
  expect(await send([linked(`${blobs}/gone`)])).toMatch(/^400.*404/);
  expect(await send([linked(`${blobs}/large1`), linked(`${blobs}/large2`)])).toMatch(/^413/);
  expect(fetched).not.toContain('/blob');
  expect(await history()).toEqual([]);
});

test('a listed name with a private address is refused', async () => {
  const origin = blobs.replace('127.0.0.1', 'blobs.test');
  handler = makeHandler({ files: { route: '/api/chat', origins: [origin] } });
  expect(await send([linked(`${origin}/blob`)])).toMatch(/^400.*address that is not allowed/);
});

test('a data part may stand alone, has only the limit of the message, and does not reach the model', async () => {
  const pasted = (length: number) => ({ type: 'data-pasted', data: 'x'.repeat(length) });
  expect(await send([pasted(110_000)])).toMatch(/^413.*100000/);
  expect(await send([pasted(70_000)])).toMatch(/^200/);
  await reloadAndRegenerate();
  expect((await history())[0]?.parts).toEqual([pasted(70_000)]);
  expect(lastPrompt()).toContain('a message without text');
  expect(lastPrompt()).not.toContain('xxx');
});

test('metadata has limits, and wrong options are named', async () => {
  expect(await send([text], { metadata: 'x'.repeat(70_000) })).toMatch(/^413.*65536/);
  expect(await send([text], { metadata: JSON.parse('['.repeat(99) + ']'.repeat(99)) })).toMatch(
    /^400.*nesting/,
  );
  expect(() => makeHandler({ files: { route: 'chat' } })).toThrow('`files.route`');
  expect(() => makeHandler({ files: { route: '/', origins: [`${blobs}/a`] } })).toThrow('`files.origins`');
  await expect(handler.messages({ thread: id })).rejects.toThrow('`chatId`');
});

describe('the name of an attachment', () => {
  const NAMES = { one: 'ä.txt#7692c3ad', two: 'ä.txt#3fc4ccfe' };
  const thread = () => cadre.client.thread(id, { agent: 'clerk' });
  const attach = (content: string) => ({ files: [new File([content], 'ä.txt', { type: 'text/plain' })] });
  const say = async (words: string, options = {}) => (await thread().send(words, options)).result();

  beforeEach(() => {
    filed.length = 0;
    model.becomes(({ system, messages }) => {
      if (system.startsWith('Summarise')) return 'The user has sent notes.';
      const { role, text: last = '' } = messages.at(-1) ?? {};
      if (role === 'tool') return last;
      const [, name, note] = /CALL (\S+) (\S+)/.exec(last) ?? [];
      return name === undefined ? 'Read.' : { kind: 'answer', toolCalls: [{ name, input: { note } }] };
    });
  });

  test('is resolved for the page that approves, and the tool gets that file', async () => {
    await say('First', attach('one'));
    await say('Second', attach('two'));
    expect(lastPrompt()).toMatch(new RegExp(`${NAMES.one}.*${NAMES.two}`));
    const authorize = () => ({ thread: id, agent: 'clerk', approver: 'ada' });
    const chat = new BrowserChat(makeHandler({ authorize }), { id });
    await chat.sendMessage({ text: `CALL publish ${NAMES.one}` });
    expect(chat.lastMessage?.parts.filter(isToolUIPart)).toMatchObject([
      {
        state: 'approval-requested',
        input: { note: { name: 'ä.txt', artifact: expect.stringMatching(/^sha256:7692c3ad/) } },
      },
    ]);
    await chat.respond(true);
    expect(filed).toEqual(['one']);
  });

  test('ends with an edit of its message, and otherwise reaches a job after a summary', async () => {
    await say('First', { ...attach('one'), id: 'first' });
    await say('Edited', { ...attach('two'), replaces: 'first' });
    expect(await say(`CALL filer ${NAMES.one}`)).toContain(
      `was not found. Pass one of these names: ${NAMES.two}`,
    );
    for (let turn = 0; turn < 5; turn += 1) await say('long '.repeat(12_000));
    await say('Hello');
    expect(lastPrompt()).toContain('The user has sent notes.');
    expect(lastPrompt()).not.toContain('Edited');
    await say(`CALL filer ${NAMES.two}`);
    await until(() => filed.length > 0);
    expect(filed).toEqual(['two']);
  });
});
