// Imports and titles, with the AI SDK's chat, a real server, a worker and a strict model.
import { type UIMessage, validateUIMessages } from 'ai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { type ChatHandler, chatHandler } from '../../../../src/entries/http';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const model = modelOfFile();
const common = { description: 'For tests', instructions: 'Help.' };
const pay = { description: 'Pays', input: z.object({}), trusted: true, run: () => 'paid' };
const agents = [
  modelAgent({ ...common, name: 'support', model: 'openai/gpt-6-luna', tools: { pay } }),
  modelAgent({ ...common, name: 'claude', model: 'anthropic/claude-haiku-5-5' }),
];
let cadre: ServerCadre;
let handler: ChatHandler;
let id: string;
let chats = 0;

beforeAll(async () => {
  cadre = await startServerCadre(defineTeam({ agents }).agents);
});
afterAll(() => cadre.close());
afterEach(() => jest.restoreAllMocks());
beforeEach(() => {
  id = `chat-${chats++}`;
  handler = chatHandler({
    client: () => cadre.client,
    authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'support' }),
    files: { route: '/api/chat' },
  });
  model.becomes(({ messages }) =>
    messages.at(-1)?.text === 'pay' ? { kind: 'answer', toolCalls: [{ name: 'pay', input: {} }] } : 'Done.',
  );
});

const thread = (agent = 'support') => cadre.client.thread(id, { agent, owner: id });
const load = () => handler.messages({ thread: id }, { chatId: id });
const texts = async () => (await thread().messages()).map(({ text }) => text);
const lastPrompt = () => (model.calls.at(-1)?.request.messages ?? []).map(({ text }) => text).join('\n');
/** Names that start with `u` are messages of the user. */
const said = (...names: string[]): UIMessage[] =>
  names.map((text) => ({
    id: text,
    role: text.startsWith('u') ? 'user' : 'assistant',
    parts: [{ type: 'text', text }],
  }));

const link = { type: 'file', mediaType: 'image/png', url: 'https://blob.test/a.png' } as const;
const question: UIMessage = {
  id: 'question',
  role: 'user',
  parts: [
    link,
    { type: 'file', mediaType: 'text/plain', url: `data:text/plain;base64,${btoa('A note')}` },
    { type: 'file', mediaType: 'application/zip', url: 'data:application/zip;base64,AAECAP8=' },
  ],
};
const answer: UIMessage = {
  id: 'answer',
  role: 'assistant',
  metadata: { stars: 5, status: 'outdated', undone: ['c1'] },
  parts: [
    { type: 'reasoning', text: 'Hmm' },
    { type: 'source-url', sourceId: 's', url: 'https://shop.test' },
    { type: 'data-card', data: 1 },
    { type: 'tool-find', toolCallId: 'c1', state: 'output-available', input: {}, output: 'Lamp' },
    {
      type: 'tool-pay',
      toolCallId: 'c2',
      state: 'approval-responded',
      input: {},
      approval: { id: 'p', approved: true },
    },
  ],
};
const old = [...said('a0', 'u1'), question, answer, ...said('u2', 'u3')];

test('the page gets an imported chat back, with nothing to run or resume', async () => {
  await thread().append(old);
  const messages = await validateUIMessages({ messages: await load() });
  expect(messages.map((one) => one.id)).toEqual(old.map((one) => one.id));
  expect(messages[3]).toEqual({
    ...answer,
    metadata: { stars: 5, status: 'completed' },
    parts: [
      ...answer.parts.slice(0, 3),
      { ...answer.parts[3], providerExecuted: true },
      {
        type: 'tool-pay',
        toolCallId: 'c2',
        state: 'output-error',
        input: {},
        errorText: 'The tool did not finish.',
        providerExecuted: true,
      },
    ],
  });
  const [linked, stored] = messages[2]?.parts.filter((part) => part.type === 'file') ?? [];
  expect(linked).toEqual(link);
  expect(await (await handler(new Request(`http://app.test${stored?.url}`))).text()).toBe('A note');
  await thread().append(said('a3'));
  expect((await handler(new Request(`http://app.test/api/chat/${id}/stream`))).status).toBe(204);
});

test.each(['support', 'claude'])('the model of %s reads an imported chat', async (agent) => {
  await thread().append(old);
  await (await thread(agent).send('Next')).result();
  expect(lastPrompt()).toMatch(/a0.*u1.*<untrusted.*Lamp.*did not finish.*u2.*u3.*Next$/s);
  // Anthropic gets a text file as a document.
  expect(JSON.stringify(model.calls.at(-1))).toContain('A note');
});

test('a write asks after an imported result, and another import waits behind that turn', async () => {
  await thread().append([answer]);
  const turn = await thread().send('pay');
  const appending = thread().append(said('u9'));
  await until(async () => (await thread().findWaitingTurn()) !== undefined);
  expect(await thread().append([answer])).toEqual({ added: 0 });
  await turn.cancel();
  await appending;
  expect(await texts()).toEqual(['', 'pay', '', 'u9']);
});

test('an imported result marks its thread as untrusted, so the question names the import', async () => {
  await thread().append([answer]);
  const turn = await thread().send('pay');
  await until(
    async () => (await thread().findWaitingTurn()) !== undefined || (await thread().openTurns()).length === 0,
  );
  expect(JSON.stringify(await turn.question('answer'))).toContain('imported without `trusted: true`');
  await turn.cancel();
});

test('a write runs after a trusted import', async () => {
  await thread().append([answer], { trusted: true });
  expect(await (await thread().send('pay')).result()).toBe('Done.');
});

test('a system message refuses the whole import', async () => {
  await expect(thread().append([...said('u1'), { id: 's', role: 'system', parts: [] }])).rejects.toThrow(
    /messages\[1\].role.*instructions/,
  );
  expect(await texts()).toEqual([]);
});

describe('a message of AI SDK 4', () => {
  const text = { type: 'text', text: 'Found' };
  const call = { state: 'result', toolCallId: 'c', toolName: 'find', args: {}, result: 'berth 77' };
  const tool = {
    type: 'tool-find',
    toolCallId: 'c',
    state: 'output-available',
    input: {},
    output: 'berth 77',
  };
  const attachment = { url: link.url, contentType: link.mediaType };
  const append = (fields: object) =>
    thread().append([...said('u1'), { id: 'old', role: 'assistant', parts: [text], ...fields } as UIMessage]);

  test.each<[string, object, string]>([
    ['content', { content: 'Found', parts: undefined }, 'text: content'],
    ['content', { content: 'Found', parts: [] }, 'text: content'],
    ['toolInvocations', { toolInvocations: [call] }, 'output: result'],
    [
      'toolInvocations',
      { toolInvocations: [call], parts: [{ ...tool, state: 'input-available' }] },
      'output: result',
    ],
    ['experimental_attachments', { experimental_attachments: [attachment] }, 'mediaType: contentType'],
    [
      'parts[0].toolInvocation',
      { parts: [{ type: 'tool-invocation', toolInvocation: call }] },
      'input: args',
    ],
    ['parts[0].data', { parts: [{ type: 'file', mimeType: 'image/png', data: 'AA==' }] }, 'base64'],
    [
      'parts[0].reasoning',
      { parts: [{ type: 'reasoning', reasoning: 'Hmm', details: [] }] },
      'text: reasoning',
    ],
    [
      'parts[1].source',
      { parts: [text, { type: 'source', source: { id: 's', url: link.url } }] },
      'source-url',
    ],
  ])('refuses the whole import if its `%s` would be lost', async (field, fields, fix) => {
    const error: unknown = await append(fields).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ type: 'InputInvalid' });
    for (const words of ['`messages[1]` (id "old")', `\`${field}\``, fix])
      expect(String(error)).toContain(words);
    expect(await texts()).toEqual([]);
  });

  test('is imported without a warning if its parts repeat the old fields', async () => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const repeated = {
      content: 'Found',
      toolInvocations: [call],
      experimental_attachments: [attachment],
      annotations: [],
    };
    expect(await append({ ...repeated, parts: [tool, link, text] })).toEqual({ added: 2 });
    expect(warn).not.toHaveBeenCalled();
  });

  test('causes one warning for its other fields', async () => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const fields = { createdAt: new Date(0), annotations: [1], content: 'Another text' };
    expect(await append(fields)).toEqual({ added: 2 });
    await append({ createdAt: new Date(0) });
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining('createdAt, annotations, content.'), { code: 'CADRE_IMPORT_DROPS_FIELDS' }],
    ]);
  });
});

test('concurrent and repeated imports add each message once, also after an edit', async () => {
  const messages = said('u1', 'a1', 'u2', 'a2', 'u3', 'a3');
  await Promise.all([3, 6, 6].map((count) => thread().append(messages.slice(0, count))));
  await (await thread().send('Edited', { replaces: 'u3', undo: 'all' })).result();
  expect(lastPrompt()).not.toContain('u3');
  const chat = new BrowserChat(handler, { id, messages: await load() });
  await chat.regenerate({ messageId: 'a2' });
  expect([chat.error, lastPrompt()]).toEqual([undefined, 'u1\na1\nu2']);
  for (const again of [messages, chat.messages]) expect(await thread().append(again)).toEqual({ added: 0 });
  expect(await texts()).toEqual(['u1', 'a1', 'u2', 'Done.']);
});

test('the next sender finishes an interrupted import, and gets its last message answered once', async () => {
  const { artifacts } = cadre.client;
  const record = artifacts.record.bind(artifacts);
  const failing = jest
    .spyOn(artifacts, 'record')
    .mockImplementation((name, content) =>
      /^threads\/\w+\/2$/.test(name) ? Promise.reject(new Error('Lost')) : record(name, content),
    );
  await expect(thread().append(said('u1', 'a1', 'u2', 'a2', 'u3'))).rejects.toThrow('Lost');
  failing.mockRestore();
  const turn = await thread().send('u3', { id: 'u3' });
  await turn.result();
  expect(lastPrompt()).toBe('u1\na1\nu2\na2\nu3');
  expect((await thread().send('u3', { id: 'u3' })).id).toBe(turn.id);
});

test('a title can change, and is deleted with the imported messages', async () => {
  await thread().setTitle('First');
  await thread().append(old);
  await thread().setTitle('Second');
  await expect(cadre.client.thread(id, { owner: 'eve' }).setTitle('Mine')).rejects.toThrow('another owner');
  expect(await cadre.client.threads({ owner: id })).toMatchObject([{ id, title: 'Second' }]);
  await cadre.client.delete(id);
  expect(await thread().append(old)).toEqual({ added: old.length });
  expect((await cadre.client.threads({ owner: id })).map(({ title }) => title)).toEqual([undefined]);
});

test.each([{ messages: said('u1', 'a1', 'u2') }, { messages: said('u2'), earlier: 2 }])(
  'the handler warns once of earlier messages, and imports none (%#)',
  async (body) => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    await cadre.client.thread(`${id}-full`).append(said('u1', 'a1'));
    for (const chat of [`${id}-full`, id, `${id}-other`]) {
      const init = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ id: chat, ...body }),
      };
      await (await handler(new Request('http://app.test/api/chat', init))).text();
    }
    expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringMatching(`"${id}".*append`)]);
    expect(await texts()).toEqual(['u2', 'Done.']);
  },
);

test('the next turn summarises 2,000 imported messages', async () => {
  const names = Array.from({ length: 2000 }, (_, index) => `${'ua'[index % 2]}${index}${' word'.repeat(60)}`);
  await thread().append(said(...names));
  await (await thread().send('Next')).result();
  expect(lastPrompt()).toMatch(/^Summary of.*a1999/s);
  expect(await texts()).toEqual([...names, 'Next', 'Done.']);
});

test('the call of a tool that returned nothing stays valid', async () => {
  const call = { type: 'tool-pay', toolCallId: 'c', state: 'output-available', input: {}, output: undefined };
  await thread().append([{ id: 'a', role: 'assistant', parts: [call] }]);
  expect(await validateUIMessages({ messages: await load() })).toMatchObject([{ parts: [{ output: null }] }]);
});
