// Settings per request and data parts in a chat, with a real server and a worker.
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../src';
import { AnswerMessages } from '../../../src/features/thread/http/answer-message';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { chatHandler } from '../../../src/entries/http';
import type { PreparedSettings } from '../../../src/models/prepare';
import { ScriptedModel, type ScriptedReply, type ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { BrowserChat } from './http/browser-chat';

const GPT = 'openai/gpt-6-luna';
const CLAUDE = 'anthropic/claude-haiku-5-5';
const model = modelOfFile();
const effects: string[] = [];
/** The settings of each tenant, as an application would load them. */
const settings = new Map<string | undefined, PreparedSettings>();
const tool = { description: 'For tests', input: z.object({}), trusted: true };
const effect = (name: string) => (): void => void effects.push(name);
const desk = modelAgent({
  name: 'desk',
  description: 'For tests',
  instructions: 'Help.',
  stream: true,
  prompt: (text, { dataParts = [] }) => (dataParts.length === 0 ? String(text) : JSON.stringify(dataParts)),
  prepare: async (_input, { tenant }) => settings.get(tenant) ?? { model: GPT },
  tools: {
    book: { ...tool, run: effect('book'), compensate: effect('cancel') },
    pay: { ...tool, run: effect('pay'), approval: true },
    rent: { ...tool, run: effect('rent'), compensate: effect('return'), approval: true },
  },
});

/** Calls the tools of a message such as "call book pay", one after the other. Then it answers with its name. */
function reply({ messages, model: name }: ScriptedRequest): ScriptedReply {
  const index = messages.findLastIndex(({ role }) => role === 'user');
  const [verb, ...names] = messages[index]?.text.split(' ') ?? [];
  const next = verb === 'call' && names[messages.slice(index).filter(({ role }) => role === 'tool').length];
  return next ? { kind: 'answer', toolCalls: [{ name: next, input: {} }] } : name;
}

let cadre: ServerCadre;
let id: string;
let threads = 0;
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [desk] }).agents]);
});
afterAll(() => cadre.close());
afterEach(() => jest.restoreAllMocks());
beforeEach(() => {
  id = `thread-${threads++}`;
  effects.length = 0;
  model.calls.length = 0;
  model.becomes(reply);
});

const thread = (tenant = id) => cadre.client.thread(tenant, { agent: 'desk', tenant });
const say = async (text: string, tenant = id): Promise<unknown> => (await thread(tenant).send(text)).result();

const listAsked = (): string[] => model.calls.map(({ request }) => request.model);

function openChat(): BrowserChat {
  const authorize = () => ({ thread: id, agent: 'desk', tenant: id, approver: 'ada' });
  return new BrowserChat(chatHandler({ client: () => cadre.client, authorize }), { id });
}

/** Returns the history of a task, with its payloads as text. */
async function readHistory(workflowId: string): Promise<string> {
  const { history } = await cadre.connection.workflowService.getWorkflowExecutionHistory({
    namespace: cadre.server.namespace,
    execution: { workflowId },
  });
  return JSON.stringify(history).replaceAll(/"data":"([^"]*)"/g, (_all, data: string) =>
    Buffer.from(data, 'base64').toString(),
  );
}

test('each message gets its model, and `prompt` reads its data parts', async () => {
  const chat = openChat();
  await chat.sendMessage({ text: 'Hello' });
  settings.set(id, { model: CLAUDE });
  const part = { type: 'data-page', id: 'open', data: { path: '/cart' } };
  await chat.sendMessage({ parts: [{ type: 'text', text: 'Here?' }, part as never] });
  expect(listAsked()).toEqual(['gpt-6-luna', 'claude-haiku-5-5']);
  expect(JSON.parse(model.calls[1]?.request.messages.at(-1)?.text ?? '')).toEqual([part]);
});

test('an agent with `prompt` answers a data part alone, and a file alone', async () => {
  const chat = openChat();
  const part = { type: 'data-link', data: '/cart' };
  await chat.sendMessage({ parts: [part as never] });
  await chat.sendMessage({
    parts: [{ type: 'file', mediaType: 'text/plain', url: `data:text/plain;base64,${btoa('A note')}` }],
  });
  expect(chat.error).toBeUndefined();
  expect(model.calls.map(({ request }) => request.messages.at(-1)?.text)).toEqual([
    JSON.stringify([part]),
    expect.stringContaining('A note'),
  ]);
});

test.each(['pay', 'rent'])(
  'the approved tool %s does not run if it has become inactive, and no recorded call is repeated',
  async (name) => {
    const chat = openChat();
    await chat.sendMessage({ text: `call book ${name}` });
    settings.set(id, { model: CLAUDE, activeTools: [] });
    await chat.respond(true);
    expect(chat.shown.slice(-2)).toEqual([
      'claude-haiku-5-5',
      'Some of the requested work was not completed.',
    ]);
    expect(effects).toEqual(['book']);
    expect(listAsked()).toEqual(['gpt-6-luna', 'gpt-6-luna', 'claude-haiku-5-5']);
  },
);

test('an earlier call of an inactive tool is undone', async () => {
  await (await thread().send('call book', { id: 'first' })).result();
  settings.set(id, { model: GPT, activeTools: [] });
  await (await thread().send('Hello', { replaces: 'first', undo: true })).result();
  expect(effects).toEqual(['book', 'cancel']);
});

test('a budget in money refuses a chosen model without a price', async () => {
  settings.set(id, { model: 'compatible/unlisted' });
  const limited = cadre.client.thread(id, { agent: 'desk', tenant: id, budget: { money: 1 } });
  await expect((await limited.send('Hello')).result()).rejects.toThrow(/price/);
  expect(listAsked()).toEqual([]);
});

test('attached files are checked against the chosen model', async () => {
  const files = [new File([new Uint8Array([0, 1, 2, 255])], 'note.wav', { type: 'audio/wav' })];
  await expect((await thread().send('Listen', { files })).result()).rejects.toThrow(
    /note.wav.*cannot be read/,
  );
  const [answer] = await thread().messages({ limit: 1 });
  expect(answer && new AnswerMessages({}, () => undefined).showFailure(answer)).toMatch(
    /^The file "note.wav".*DOCX\.$/,
  );
  expect(listAsked()).toEqual([]);
  await expect(say('Hello')).resolves.toBe('gpt-6-luna');
  settings.set(id, { model: 'compatible/unlisted' });
  await expect((await thread().send('Listen', { files })).result()).resolves.toBe('unlisted');
});

test("a customer's model streams and is retried, and its key is stored nowhere", async () => {
  const key = 'Zq81customer0key7Xw25Lm';
  const replies: ScriptedReply[] = [
    { kind: 'error', status: 503 },
    { kind: 'answer', toolCalls: [{ name: 'book', input: {} }] },
    { kind: 'error', status: 401, message: `Incorrect API key provided: ${key}` },
  ];
  const provider = await ScriptedModel.start(() => replies.shift() ?? '', { key });
  const chosen = createOpenAICompatible({ name: 'own', baseURL: provider.url, apiKey: key })('large');
  settings.set(id, { model: chosen, providerOptions: { gateway: { byok: key } }, breaker: id });
  const puts = jest.spyOn(FileArtifactStore.prototype, 'put');
  const records = jest.spyOn(FileArtifactStore.prototype, 'record');
  const turn = await thread().send('Hello');
  await expect(turn.result()).rejects.toThrow('provided: [removed]');
  await provider.close();
  expect(provider.calls[1]?.request.body).toMatchObject({ stream: true });
  const written = [...puts.mock.calls, ...records.mock.calls].flat();
  const stored = written.map((one) => (ArrayBuffer.isView(one) ? Buffer.from(one) : '')).join();
  for (const text of [stored, await readHistory(turn.id)]) {
    expect(text).toContain('own/large');
    expect(text).not.toContain(key);
  }
});

describe('a 429', () => {
  /** Sends a message that gets a long pause from each of `models`. Returns when its step waits for `breaker`. */
  async function exhaust(chosen: PreparedSettings, breaker: string): Promise<() => Promise<unknown>> {
    model.becomes((request) =>
      request.messages.at(-1)?.text === 'Too much'
        ? { kind: 'error', status: 429, retryAfter: 600 }
        : request.model,
    );
    settings.set(id, chosen);
    const turn = await thread().send('Too much');
    await until(async () => (await readHistory(turn.id).catch(() => '')).includes(`"breaker":"${breaker}"`));
    return () => cadre.client.task(turn.id).cancel();
  }

  test('pauses only the chosen model', async () => {
    const cancel = await exhaust({ model: 'openai/gpt-6-sol' }, 'openai/gpt-6-sol');
    await expect(say('Hello', `${id}-other`)).resolves.toBe('gpt-6-luna');
    await cancel();
  });

  test('under a `breaker` key pauses no model of other customers', async () => {
    const cancel = await exhaust({ model: [GPT, CLAUDE], breaker: id }, id);
    expect(listAsked()).toEqual(['gpt-6-luna', 'claude-haiku-5-5']);
    settings.set('other', { model: CLAUDE });
    const answers = await Promise.all([say('Hello', 'other'), say('Hello', 'third')]);
    expect(answers).toEqual(['claude-haiku-5-5', 'gpt-6-luna']);
    await cancel();
  });
});
