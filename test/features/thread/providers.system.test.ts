// A team with default settings, whose thread outlives OpenAI's stored answers and a fallback.
import { createOpenAI } from '@ai-sdk/openai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../src';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

let key = 'first';
let isDown = false;
let keyRefusals = 0;
let model: ScriptedModel;
let cadre: ServerCadre;

beforeAll(async () => {
  model = await ScriptedModel.start(
    ({ model: name, messages, call }) => {
      if (keyRefusals > 0) {
        keyRefusals -= 1;
        return { kind: 'error', status: 400, message: 'API key not valid. Please pass a valid API key.' };
      }
      const isFallback = name === 'kimi-k2';
      if (isDown && !isFallback) return { kind: 'error', status: 503 };
      if (messages.at(-1)?.role === 'tool') return { kind: 'answer', reasoning: 'I know.', text: name };
      const id = isFallback ? 'functions.time:0' : `call_${call}`;
      return { kind: 'answer', reasoning: 'I look.', toolCalls: [{ id, name: 'time', input: {} }] };
    },
    { strict: true },
  );
  Object.assign(process.env, {
    CADRE_MODEL_URL: model.url,
    ANTHROPIC_BASE_URL: model.url,
    ANTHROPIC_API_KEY: 'key',
  });
  const withKey: typeof fetch = (url, init) =>
    fetch(url, { ...init, headers: { 'content-type': 'application/json', authorization: `Bearer ${key}` } });
  const gpt = createOpenAI({ baseURL: model.url, apiKey: 'any', fetch: withKey })('gpt-6-luna');
  const time = { description: 'Tells the time', input: z.object({}), trusted: true, run: () => 'noon' };
  const options = { description: 'Chats', instructions: 'Help.', tools: { time } };
  const { agents } = defineTeam({
    agents: [
      modelAgent({ ...options, name: 'gpt', model: gpt }),
      modelAgent({ ...options, name: 'locked', model: gpt }),
      modelAgent({ ...options, name: 'storing', model: gpt, providerOptions: { openai: { store: true } } }),
      modelAgent({ ...options, name: 'claude', model: ['anthropic/claude-haiku-5-5', 'compatible/kimi-k2'] }),
    ],
  });
  cadre = await startServerCadre(agents);
});
afterAll(() => Promise.all([cadre.close(), model.close()]));

const say = async (agent: string, text: string): Promise<string> =>
  (await cadre.client.thread(agent, { agent }).send(text)).result();
const lastQuestions = (): string[] | undefined =>
  model.calls.at(-1)?.request.messages.flatMap(({ role, text }) => (role === 'user' ? [text] : []));

test.each(['gpt', 'storing'])('the thread of %s keeps its history in another account', async (agent) => {
  await say(agent, 'one');
  key += ' again';
  for (const text of ['two', 'three']) expect(await say(agent, text)).toBe('gpt-6-luna');
  expect(lastQuestions()).toEqual(['one', 'two', 'three']);
});

test('a thread keeps its history when Claude returns after Kimi', async () => {
  isDown = true;
  expect(await say('claude', 'one')).toBe('kimi-k2');
  isDown = false;
  for (const text of ['two', 'three']) expect(await say('claude', text)).toBe('claude-haiku-5-5');
  expect(lastQuestions()).toEqual(['one', 'two', 'three']);
});

test('a thread hides no message because of a refused key', async () => {
  keyRefusals = 2;
  for (const text of ['one', 'two']) await expect(say('locked', text)).rejects.toThrow('API key not valid');
  await say('locked', 'three');
  expect(lastQuestions()).toEqual(['one', 'two', 'three']);
});
