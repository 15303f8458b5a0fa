// Conversations do not depend on what OpenAI has stored. A new API key simulates the expiry of stored answers.
import { join } from 'node:path';
import { createOpenAI } from '@ai-sdk/openai';
import type { SharedV3ProviderOptions } from '@ai-sdk/provider';
import { type LanguageModel, type ModelMessage, type Tool, generateText } from 'ai';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { modelAgent } from '../../../src/models/model-agent';
import { callAgent } from '../../../src/testing/call-agent';
import { Cassette, type CassetteMode } from '../../../src/testing/cassette';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { downgradeCassette } from '../../support/earlier-cassette';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
let server: ScriptedModel;
beforeEach(async () => {
  server = await ScriptedModel.start(
    ({ turn: number }) => ({ kind: 'answer', reasoning: `thought ${number}`, text: `answer ${number}` }),
    { strict: true },
  );
  Object.assign(process.env, { OPENAI_BASE_URL: server.url, OPENAI_API_KEY: 'first' });
});
afterEach(() => server.close());

const gpt = (apiKey = 'first', name = 'openai', baseURL = server.url) =>
  createOpenAI({ baseURL, apiKey, name })('gpt-6-luna');
const lastBody = () => server.calls.at(-1)?.request.body ?? {};
const lastTexts = () => server.calls.at(-1)?.request.messages.map(({ text }) => text);

type Settings = { readonly providerOptions?: SharedV3ProviderOptions; readonly tools?: Record<string, Tool> };

/** Adds a turn to `messages`, without Cadre. Earlier versions sent the same request for a model object. */
async function plainTurn(model: LanguageModel, messages: ModelMessage[], settings: Settings = {}) {
  messages.push({ role: 'user', content: 'next' });
  const { response, text } = await generateText({ model, messages, maxRetries: 0, ...settings });
  messages.push(...response.messages);
  return text;
}

function turn(model: string | ReturnType<typeof gpt>, messages: ModelMessage[], settings: Settings = {}) {
  const agent = defineAgent({
    name: 'chat',
    description: 'Chats',
    input: z.string(),
    output: z.string(),
    act: (_input, context) => plainTurn(context.model(model), messages, settings),
  });
  return callAgent(agent, 'go');
}

test('a model object stores nothing, and gets its reasoning back', async () => {
  const messages: ModelMessage[] = [];
  await turn(gpt(), messages);
  await turn(gpt(), messages);
  expect(lastBody()['store']).toBe(false);
  expect(JSON.stringify(lastBody())).toContain('encrypted_content":"encrypted');
  expect(JSON.stringify(lastBody())).not.toContain('item_reference');
});

test.each<[string, Record<string, string | boolean>, boolean | undefined]>([
  ['store', { store: true }, true],
  ['previousResponseId', { previousResponseId: 'resp_1' }, undefined],
  ['conversation', { conversation: 'conv_1' }, undefined],
])('an explicit `%s` wins', async (_option, openai, store) => {
  for (const model of [gpt(), gpt('first', 'azure'), 'openai/gpt-6-luna']) {
    await turn(model, [], { providerOptions: { openai } });
    expect(lastBody()['store']).toBe(store);
  }
});

test.each(['openai', 'azure'])('Azure keeps its options under the key %s', async (key) => {
  await turn(gpt('first', 'azure'), [], { providerOptions: { [key]: { user: 'ada' } } });
  expect(lastBody()).toMatchObject({ store: false, user: 'ada' });
});

test('a model object stores its answers if a tool of OpenAI needs that', async () => {
  await turn(gpt(), [], { tools: { code: createOpenAI().tools.codeInterpreter() } });
  expect(lastBody()).not.toHaveProperty('store');
});

test('a conversation of an earlier version continues after its answers have expired', async () => {
  const messages: ModelMessage[] = [];
  await plainTurn(gpt(), messages);
  await expect(plainTurn(gpt('second'), [...messages])).rejects.toMatchObject({ statusCode: 404 });
  expect((await turn(gpt('second'), messages)).output).toBe('answer 2');
  expect(lastTexts()).toEqual(['next', 'answer 1', 'next']);
});

test.each([
  ['expired answers', { store: true }],
  ["another account's encrypted reasoning", {}],
])('a conversation with %s is refused once, and keeps its history', async (_what, openai) => {
  const messages: ModelMessage[] = [];
  await turn(gpt(), messages, { providerOptions: { openai } });
  const sent = jest.spyOn(globalThis, 'fetch').mockClear();
  const { decisions } = await turn(gpt('second'), messages, { providerOptions: { openai } });
  await turn(gpt('second'), messages, { providerOptions: { openai } });
  expect(decisions).toMatchObject([{ type: 'reasoningDropped' }]);
  expect(sent).toHaveBeenCalledTimes(3);
  expect(lastTexts()).toEqual(['next', 'answer 1', 'next', 'answer 2', 'next']);
  expect(JSON.stringify(lastBody()).match(/rs_scripted_\d/g)).toEqual(['rs_scripted_2']);
});

test("expired results of OpenAI's own tools are left out", async () => {
  await turn(gpt(), []);
  const call = { toolCallId: 'ci_scripted_1', toolName: 'code' };
  const content = [
    { type: 'tool-call', ...call, input: {}, providerExecuted: true },
    { type: 'tool-result', ...call, output: { type: 'json', value: {} } },
    { type: 'text', text: 'computed' },
  ] as const;
  const messages: ModelMessage[] = [
    { role: 'user', content: 'compute' },
    { role: 'assistant', content: [...content] },
  ];
  await turn(gpt('second'), messages, { providerOptions: { openai: { store: true } } });
  expect(lastTexts()).toEqual(['compute', 'computed', 'next']);
});

test('a refusal that a repair does not end fails the call', async () => {
  const messages: ModelMessage[] = [];
  await turn(gpt(), messages);
  server.becomes(() => ({ kind: 'error', status: 404, message: "Item with id 'rs_1' not found." }));
  await expect(turn(gpt(), messages)).rejects.toMatchObject({ type: 'ModelRefused' });
  expect(server.calls).toHaveLength(3);
});

describe('a cassette of an earlier version', () => {
  const open = (mode: CassetteMode) => Cassette.open(join(folder.path, 'cassette.json'), { mode });

  test('with references to stored answers upgrades and replays', async () => {
    for (const mode of ['record', 'upgrade', 'replay'] as const) {
      const cassette = await open(mode);
      const messages: ModelMessage[] = [];
      for (const _turn of [1, 2, 3])
        await (mode === 'record' ? plainTurn : turn)(gpt('any', 'openai', cassette.openai), messages);
      await cassette.close();
      expect(JSON.stringify(messages.at(-1))).toContain('answer 3');
      if (mode === 'record') downgradeCassette(join(folder.path, 'cassette.json'));
    }
    expect(JSON.stringify(lastBody())).toContain('item_reference');
  });

  test('without reasoning after a summary still replays', async () => {
    const page = {
      description: 'Returns a page',
      input: z.object({}),
      effect: 'read' as const,
      run: () => 'text',
    };
    const options = { name: 'reader', description: 'Reads', instructions: 'Read.', tools: { page } };
    const agent = modelAgent({ ...options, model: 'compatible/qwen' });
    server.becomes(({ call }) => {
      if (call < 3) return { kind: 'answer', reasoning: 'thought', toolCalls: [{ name: 'page', input: {} }] };
      return call === 3 ? { kind: 'error', status: 400, message: 'prompt is too long' } : 'done';
    });
    process.env['CADRE_MODEL_URL'] = server.url;
    for (const mode of ['record', 'replay'] as const) {
      const ignore = mode === 'record' ? ['messages.reasoning_content'] : [];
      const cassette = await Cassette.open(join(folder.path, 'cassette.json'), { mode, ignore });
      process.env['CADRE_MODEL_URL'] = cassette.compatible;
      expect((await callAgent(agent, 'go')).output).toBe('done');
      await cassette.close();
    }
  });
});
