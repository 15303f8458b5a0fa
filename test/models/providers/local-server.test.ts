import { once } from 'node:events';
import { type Server, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { LanguageModelV3Prompt } from '@ai-sdk/provider';
import { createAsk } from '../../../src/models/call/ask-model';
import { priceOf } from '../../../src/models/cost/prices';
import { openModel, providerAccess } from '../../../src/models/providers/providers';
import { ScriptedModel } from '../../../src/testing/scripted-model';

const MESSAGE = { role: 'assistant', content: 'Hello' };
const CHOICE = { index: 0, message: MESSAGE, delta: MESSAGE, finish_reason: 'stop' };
const CHAT = { choices: [CHOICE], usage: { prompt_tokens: 5, completion_tokens: 1 } };

const conversation = (...texts: string[]): LanguageModelV3Prompt =>
  texts.map((text) => ({ role: 'user', content: [{ type: 'text', text }] }));

let server: Server | undefined;
let paths: string[];
afterEach(() => server?.close().closeAllConnections());

/** Serves `bodies` by path, as a stream if the request asks for one. Returns the address. */
async function serve(bodies: Record<string, object>, headers: Record<string, string> = {}): Promise<string> {
  paths = [];
  server = createServer((request, response) => {
    const [path = ''] = (request.url ?? '').split('?');
    paths.push(path);
    const body = JSON.stringify({ '/v1/chat/completions': CHAT, ...bodies }[path]) as string | undefined;
    void request.toArray().then((chunks) => {
      if (body === undefined) return response.writeHead(404).end();
      const isStream = chunks.join('').includes('"stream":true');
      const type = isStream ? 'text/event-stream' : 'application/json';
      return response
        .writeHead(200, { ...headers, 'content-type': type })
        .end(isStream ? `data: ${body}\n\n` : body);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
}

async function ask(name: string, url: string, prompt = conversation('Hi'), isStream = true) {
  const variables = [
    'OLLAMA_HOST',
    'LLAMACPP_BASE_URL',
    'VLLM_BASE_URL',
    'LMSTUDIO_BASE_URL',
    'CADRE_MODEL_URL',
    'OPENAI_BASE_URL',
  ];
  const model = await openModel(name, Object.fromEntries(variables.map((variable) => [variable, url])));
  return createAsk(model, name, isStream ? () => undefined : undefined)({ prompt });
}

test.each([
  ['0.0.0.0', 'http://127.0.0.1:11434/v1'],
  [':9000', 'http://127.0.0.1:9000/v1'],
  ['gpu:80', 'http://gpu/v1'],
  ['[::1]', 'http://[::1]:11434/v1'],
  ['https://gpu.example/ollama/', 'https://gpu.example/ollama/v1'],
  ['http://gpu:9000/v1', 'http://gpu:9000/v1'],
])('OLLAMA_HOST=%s is the address %s', (OLLAMA_HOST, url) => {
  expect(providerAccess('ollama', { OLLAMA_HOST }).url).toBe(url);
});

test('a local provider is free, but a compatible server may be paid', () => {
  expect(priceOf('llamacpp/any')).toEqual({ input: 0, output: 0 });
  expect(priceOf('compatible/any')).toBeUndefined();
});

const PROPS = { '/props': { default_generation_settings: { n_ctx: 777 } } };
const LM_STUDIO = {
  '/api/v0/models': { data: [{ id: 'small', max_context_length: 9999, loaded_context_length: 777 }] },
};

test.each<[string, Record<string, object>, Record<string, string>]>([
  [
    'ollama',
    {
      '/api/ps': {
        models: [
          { name: 'big:latest', context_length: 1 },
          { name: 'small:latest', context_length: 777 },
        ],
      },
    },
    {},
  ],
  ['vllm', { '/v1/models': { data: [{ id: 'small', max_model_len: 777 }] } }, {}],
  ['lmstudio', LM_STUDIO, {}],
  ['llamacpp', PROPS, {}],
  ['compatible', PROPS, { server: 'llama.cpp' }],
])('an answer of %s has the window of its server', async (provider, bodies, headers) => {
  const url = await serve(bodies, headers);
  for (const isStream of [true, false]) {
    const { providerMetadata } = await ask(`${provider}/small`, url, undefined, isStream);
    expect(providerMetadata?.['cadre']).toMatchObject({ serverWindow: 777 });
  }
});

test('an unknown server gets no other request', async () => {
  await ask('compatible/small', await serve(PROPS), conversation('a', 'b'));
  expect(paths).toEqual(['/v1/chat/completions']);
});

test('a cloud model of Ollama gets only its call', async () => {
  const url = await serve({
    '/api/tags': { models: [{ name: 'big:cloud', remote_host: 'https://ollama.com' }] },
  });
  await ask('ollama/big:cloud', url, conversation('a'.repeat(9000), 'b'));
  expect(paths.filter((path) => path.startsWith('/v1'))).toHaveLength(1);
});

test('LM Studio does not get a conversation that is too long for it', async () => {
  const asking = ask('lmstudio/small', await serve(LM_STUDIO), conversation('a'.repeat(4000), 'b'));
  await expect(asking).rejects.toThrow('context window of 777 tokens');
  expect(paths).toEqual(['/api/v0/models']);
});

test('Ollama gets a conversation only if it would keep all messages', async () => {
  const model = await ScriptedModel.start(() => 'Hello', { contextWindow: 500, dropsMessages: true });
  try {
    await ask('ollama/small', model.url, conversation('a'.repeat(1800), 'b'));
    const long = conversation('a'.repeat(2000), 'b');
    await expect(ask('ollama/small', model.url, long)).rejects.toThrow('would drop messages');
    await ask('compatible/small', model.url, long);
    expect(model.calls.map(({ request }) => request.messages.length)).toEqual([2, 1]);
  } finally {
    await model.close();
  }
});

test.each([true, false])('`openai` uses Chat Completions at llama-server (stream: %s)', async (isStream) => {
  const begun = { type: 'response.created', response: { id: 'resp_1', object: 'response' } };
  const url = await serve({ '/v1/responses': isStream ? begun : { output: [] } }, { server: 'llama.cpp' });
  expect((await ask('openai/small', url, undefined, isStream)).content).toMatchObject([{ text: 'Hello' }]);
  await ask('openai/small', url, undefined, isStream);
  expect(paths.filter((path) => path === '/v1/responses')).toHaveLength(1);
});
