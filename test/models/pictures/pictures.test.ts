// Uses a real MCP server and the real provider packages, with a strict scripted model.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import type { LanguageModelV3Prompt } from '@ai-sdk/provider';
import { type ToolExecutionOptions, tool } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { priceCall } from '../../../src/models/call/price-call';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { deliverFiles } from '../../../src/models/pictures/deliver-files';
import { ATTACHMENTS_HEADING, PICTURE_WARNING } from '../../../src/models/pictures/picture-texts';
import { priceOf } from '../../../src/models/cost/prices';
import { openModel } from '../../../src/models/providers/providers';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import type { CallOptions } from '../../../src/testing/call-agent';
import type { Script, ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { loadSdk } from '../../support/sdk-versions';
import { TemporaryFolder } from '../../support/temporary-folder';
import { recordsIn } from '../mcp/records-in';
import { callScripted, modelOfFile } from '../scripted';
import { png } from './png';
import { BASE64, listPictures, mcp, readTexts, shoot, tools } from './screen';

const CLAUDE = 'anthropic/claude-haiku-4-5';
const GPT = 'openai/gpt-6-luna';
const GEMINI = 'google/gemini-3.5-flash';
const LOCAL = 'compatible/local';
const UNREADABLE = 'is left out, because the model is not known to read this type';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
afterAll(() => closeMcpServers());

const settings = () => ({
  baseURL: process.env['OPENAI_BASE_URL'] ?? '',
  apiKey: process.env['OPENAI_API_KEY'] ?? '',
});
const last = (): ScriptedRequest => model.calls.at(-1)?.request as ScriptedRequest;
const shootOnce =
  (...inputs: object[]): Script =>
  ({ turn }) =>
    turn === 1 ? shoot(...inputs) : 'done';

function run(fields: object, script: Script, options: CallOptions = {}) {
  const own = 'agent' in fields ? {} : { instructions: 'Look.' };
  const agent = modelAgent({ name: 'desk', description: 'Helps', ...own, ...fields } as never);
  const { agents } = defineTeam({ cadre: 'pictures', agents: [agent] });
  return callScripted(model, agents[0] as typeof agent, 'Go', script, options);
}

/** The name of a protocol, its model, and the role of the message with the pictures. */
const MODELS: [string, () => unknown, 'tool' | 'user' | undefined][] = [
  ['Anthropic', () => CLAUDE, 'tool'],
  ['Responses', () => GPT, 'tool'],
  ["Gemini's Chat Completions", () => GEMINI, 'user'],
  ['OpenRouter', () => 'openrouter/openai/gpt-6-luna', 'user'],
  ['a compatible server', () => LOCAL, undefined],
  ['a model object of Anthropic', () => createAnthropic(settings())('claude-haiku-4-5'), 'tool'],
  ['a model object of Responses', () => createOpenAI(settings()).responses('gpt-6-luna'), 'tool'],
  ['a model object of Chat Completions', () => createOpenAI(settings()).chat('gpt-4o'), 'user'],
];

function expectPictures(role: string | undefined): void {
  const texts = readTexts(last());
  expect(listPictures(last())).toEqual(role === undefined ? [] : [`${role} a`, `${role} b`]);
  expect(texts).not.toMatch(BASE64);
  expect(texts).toMatch(/<untrusted id="\w+" from="tool screen_shot">\nThe login page\n/);
  expect(texts.includes(UNREADABLE)).toBe(role === undefined);
  const after = role === 'user' ? ['user'] : [];
  expect(last().messages.map((message) => message.role)).toEqual([
    'user',
    'assistant',
    'tool',
    'tool',
    ...after,
  ]);
}

describe.each(MODELS)('%s', (_name, open, role) => {
  const script = shootOnce({ label: 'a' }, { label: 'b' });

  test.each([
    ['an MCP tool', { mcp }],
    ['an ordinary tool', { tools }],
  ])('gets pictures or notes from parallel calls of %s, and no base64 as text', async (_kind, fields) => {
    await run({ model: open(), ...fields }, script);
    expectPictures(role);
    expect(model.calls).toHaveLength(2);
  });

  test.each([6, 7] as const)(
    'gets the same from a ToolLoopAgent with a tool of AI SDK %i',
    async (version) => {
      const toModelOutput = ({ output }: { output: string }) => ({
        type: 'content',
        value: [
          { type: 'text', text: 'The login page' },
          { type: 'file', mediaType: 'image/png', data: { type: 'data', data: output } },
        ],
      });
      const { effect, ...shot } = { ...tools.screen_shot, ...(version === 7 && { toModelOutput }) };
      const agent = new (loadSdk(7).ToolLoopAgent)({ model: open(), tools: { screen_shot: shot } });
      await run({ agent, rights: { screen_shot: { effect } } }, script);
      expectPictures(role);
      expect(model.calls).toHaveLength(2);
    },
  );
});

test.each([
  ['openai.responses', 'tool'],
  ['openai.chat', 'user'],
])('a model object of AI SDK 7 at %s gets a picture as a file of the %s', async (provider, role) => {
  const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } };
  const call = { type: 'tool-call', toolCallId: 'one', toolName: 'screen_shot', input: '{}' };
  const doGenerate = jest
    .fn()
    .mockResolvedValueOnce({ content: [call], finishReason: { unified: 'tool-calls' }, usage, warnings: [] })
    .mockResolvedValue({
      content: [{ type: 'text', text: 'done' }],
      finishReason: { unified: 'stop' },
      usage,
      warnings: [],
    });
  const object = {
    specificationVersion: 'v4',
    provider,
    modelId: 'gpt-6-luna',
    supportedUrls: {},
    doGenerate,
  };
  await run({ model: object, mcp }, () => '');
  const message = doGenerate.mock.lastCall[0].prompt.at(-1);
  const parts = role === 'tool' ? message.content[0].output.value : message.content;
  expect(message.role).toBe(role);
  expect(parts.at(-1)).toMatchObject({
    type: 'file',
    mediaType: 'image/png',
    data: { type: 'data', data: png() },
  });
});

test('a server for OpenAI without the Responses API gets the pictures in a message', async () => {
  const { baseURL, apiKey } = settings();
  const proxy = createServer((request, response) => {
    const forward = async (body: string): Promise<void> => {
      if (request.url === '/responses') return void response.writeHead(404).end();
      const headers = { authorization: `Bearer ${apiKey}` };
      const reply = await fetch(baseURL + request.url, { method: 'POST', headers, body });
      response.writeHead(reply.status, { 'content-type': reply.headers.get('content-type') ?? '' });
      response.end(await reply.text());
    };
    void readText(request).then(forward);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  process.env['OPENAI_BASE_URL'] = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  try {
    await run({ model: 'openai/gpt-4o', mcp }, shootOnce({ label: 'a' }, { label: 'b' }));
    expectPictures('user');
    expect(last().body).toHaveProperty('messages');
    await run({ model: 'openai/local', tools }, shootOnce({ label: 'a' }, { label: 'b' }));
    expectPictures(undefined);
  } finally {
    process.env['OPENAI_BASE_URL'] = baseURL;
    proxy.close().closeAllConnections();
  }
});

test('a call of a framework gets no base64 as text', async () => {
  const { effect: _effect, ...shot } = tools.screen_shot;
  const { generateText, stepCountIs } = loadSdk(6);
  const agent = defineAgent({
    name: 'desk',
    description: 'Helps',
    input: z.string(),
    output: z.string(),
    act: async (prompt, context) => {
      const options = { prompt, tools: { screen_shot: shot }, stopWhen: stepCountIs(2) };
      return (await generateText({ model: context.model(GEMINI), ...options })).text;
    },
  });
  await callScripted(model, agent, 'Go', shootOnce({ label: 'a' }));
  expect(listPictures(last())).toEqual(['user a']);
  expect(readTexts(last())).not.toMatch(BASE64);
});

describe('the result of an MCP tool', () => {
  const image = (data: string, mimeType = 'image/png') => ({ type: 'image', mimeType, data });

  test('says which blocks follow as pictures, by their content', async () => {
    const resource = { type: 'resource', resource: { uri: 'shop://scan', blob: png('b') } };
    const blocks = [image('AAAA'), image(png('a'), 'image/jpeg'), resource];
    await run({ model: CLAUDE, mcp }, shootOnce({ blocks }));
    expect(listPictures(last())).toEqual(['tool a', 'tool b']);
    expect(readTexts(last())).toContain(
      '[image image/png, left out]\n[image image/jpeg, see below]\n[shop://scan, see below]\n</untrusted',
    );
  });

  test('has at most 20 pictures', async () => {
    await run({ model: CLAUDE, mcp }, shootOnce({ count: 21 }));
    expect(listPictures(last())).toHaveLength(20);
    expect(readTexts(last())).toContain('see below]\n[image image/png, left out]');
  });

  test('has a note for a picture that is too large for the model', async () => {
    await run({ model: CLAUDE, mcp }, shootOnce({ blocks: [image(png('a', 600, 1280, 9000))] }));
    expect(listPictures(last())).toEqual([]);
    expect(readTexts(last())).toContain('is left out, because it is too large for the model');
  });

  test('is recorded with one copy of its picture, which a retry sends without a call', async () => {
    const artifacts = new FileArtifactStore(folder.path);
    const records = recordsIn(artifacts);
    const down: Script = ({ turn }) => (turn === 1 ? shoot({ label: 'a' }) : { kind: 'error', status: 503 });
    await expect(run({ model: CLAUDE, mcp }, down, { artifacts })).rejects.toThrow('503');
    const gone = { screen: { ...mcp['screen'], args: ['missing.js'] } };
    await run({ model: CLAUDE, mcp: gone }, () => 'done', { artifacts, attempt: 2 });
    expect(model.calls.map(({ request }) => listPictures(request))).toEqual([['tool a']]);
    expect(records.join().split(png('a'))).toHaveLength(2);
  });

  test.each([
    [CLAUDE, PICTURE_WARNING],
    [GEMINI, ATTACHMENTS_HEADING],
  ])('is untrusted for %s, so a write after its picture asks', async (name, warning) => {
    const pay = { description: 'Pays', input: z.object({}), run: jest.fn() };
    const script: Script = ({ turn }) =>
      turn === 1 ? shoot({}) : { kind: 'answer', toolCalls: [{ name: 'pay', input: {} }] };
    await expect(run({ model: name, mcp, tools: { pay } }, script)).rejects.toThrow(/pay/);
    expect(pay.run).not.toHaveBeenCalled();
    expect(model.calls).toHaveLength(2);
    expect(readTexts(last())).toContain(warning);
  });
});

describe('a model', () => {
  test.each([
    [CLAUDE, LOCAL, []],
    [CLAUDE, GEMINI, ['user a']],
    [LOCAL, GPT, ['tool a']],
  ])('after %s has failed, such as %s, gets its own form', async (first, second, pictures) => {
    const script: Script = ({ turn, model: id }) => {
      if (turn === 1) return shoot({ label: 'a' });
      return first.endsWith(id) ? { kind: 'error', status: 503 } : 'done';
    };
    expect((await run({ model: [first, second], mcp }, script)).output).toBe('done');
    expect(listPictures(last())).toEqual(pictures);
    expect(readTexts(last())).not.toMatch(BASE64);
  });

  test.each([
    [CLAUDE, 400, 'Could not process image'],
    [GEMINI, 413, 'Request Entity Too Large'],
    [GPT, 400, 'The input exceeds the context window'],
  ])(
    'such as %s that refuses a picture with %i gets a note, and later pictures',
    async (name, status, message) => {
      const script: Script = (request) => {
        if (listPictures(request).some((one) => one.endsWith('bad')))
          return { kind: 'error', status, message };
        return [shoot({ label: 'bad' }), shoot({ label: 'good' })][request.turn - 1] ?? 'done';
      };
      const { decisions } = await run({ model: name, mcp }, script);
      expect(model.calls).toHaveLength(4);
      expect(listPictures(last())).toEqual([expect.stringMatching(/good$/)]);
      expect(readTexts(last())).toContain('is left out, because the provider refused the request with it');
      expect(decisions.filter(({ type }) => type === 'promptShortened')).toHaveLength(1);
    },
  );

  test('keeps its pictures after a rate limit', async () => {
    const limited = { kind: 'error', status: 429, message: 'Too many images per minute' } as const;
    await expect(run({ model: GPT, mcp }, ({ turn }) => (turn === 1 ? shoot({}) : limited))).rejects.toThrow(
      '429',
    );
    expect(model.calls).toHaveLength(2);
  });

  test('that refuses a message after a result gets an answer between them', async () => {
    const refusal = {
      kind: 'error',
      status: 400,
      message: "Unexpected role 'user' after role 'tool'",
    } as const;
    const script: Script = ({ turn, messages }) => {
      if (turn === 1) return shoot({ label: 'a' });
      return messages.at(-2)?.role === 'tool' ? refusal : 'done';
    };
    await run({ model: GEMINI, mcp }, script);
    expect(listPictures(last())).toEqual(['user a']);
  });

  test('gets no base64 in a request for a summary, and the newest picture after it', async () => {
    let shots = 0;
    const script: Script = ({ system }) => {
      if (system.startsWith('Summarise')) return 'Two pages.';
      if ((shots += 1) > 3) return 'done';
      const usage = { inputTokens: shots === 3 ? 170_000 : 100 };
      return { ...(shoot({ label: `s${shots}` }) as object), text: 'x'.repeat(50_000), usage } as never;
    };
    await run({ model: CLAUDE, mcp }, script);
    const summary = model.calls.find(({ request }) => request.system.startsWith('Summarise'));
    expect(JSON.stringify(summary?.request.body)).toContain('The login page');
    expect(JSON.stringify(summary?.request.body)).not.toMatch(BASE64);
    expect(listPictures(last())).toEqual(['tool s3']);
  });
});

describe('fifty screenshots', () => {
  const fifty =
    (bytes: number): Script =>
    ({ turn }) =>
      turn > 50 ? 'done' : shoot({ label: `s${turn}`, bytes });

  test.each([
    [CLAUDE, 20, { mcp }],
    [GEMINI, 20, { tools }],
    // A screenshot takes 36,935 of this model's 128,000 tokens.
    ['openai/gpt-4o-mini', 1, { mcp }],
  ])('reach %s one by one, with at most %i in a request', async (name, most, fields) => {
    await run({ model: name, maxSteps: 60, ...fields }, fifty(30_000));
    const sent = model.calls.slice(1).map(({ request }) => listPictures(request));
    expect(sent.map((pictures) => pictures.at(-1)?.split(' ')[1])).toEqual(
      sent.map((_, index) => `s${index + 1}`),
    );
    expect(sent).toHaveLength(50);
    expect(Math.max(...sent.map(({ length }) => length))).toBe(most);
    // Each removal costs the provider's cache.
    expect(new Set(sent.map(([first]) => first)).size).toBe(most === 1 ? 50 : 4);
  });

  const makePrompt = (count: number, data: string): LanguageModelV3Prompt =>
    Array.from({ length: count }, (_, index) => ({
      role: 'tool',
      content: [
        {
          type: 'tool-result',
          toolCallId: `c${index}`,
          toolName: 'shot',
          output: { type: 'content', value: [{ type: 'image-data', mediaType: 'image/png', data }] },
        },
      ],
    }));
  const reader = { name: GEMINI, provider: 'google.chat' };
  const countPictures = (prompt: LanguageModelV3Prompt): number =>
    JSON.stringify(prompt).split(BASE64).length - 1;

  test('of 2 MB make a request below 20 MB', () => {
    const sent = deliverFiles(makePrompt(50, png('a', 2_000_000)), reader);
    expect(JSON.stringify(sent).length).toBeLessThan(17_000_000);
    expect(countPictures(sent)).toBeGreaterThan(2);
  });

  test("leave room for the user's pictures", () => {
    const content = Array.from(
      { length: 19 },
      () => ({ type: 'file', mediaType: 'image/png', data: png() }) as const,
    );
    expect(countPictures(deliverFiles([{ role: 'user', content }, ...makePrompt(50, png())], reader))).toBe(
      20,
    );
  });

  test.each([
    [CLAUDE, 'anthropic.messages', 1329],
    [GPT, 'openai.responses', 1591],
    [GEMINI, 'google.chat', 2340],
    [LOCAL, 'compatible.chat', 0],
  ])('are reserved for %s as it gets them, and keep the key of their call', (name, provider, tokens) => {
    const priced = { name, listed: priceOf(name), model: { provider } };
    const prompt = makePrompt(1, png('a', 1_000_000));
    const { call } = priceCall(priced, { prompt }, 100);
    expect(call.reserves?.tokens).toBeGreaterThan(tokens + 700);
    expect(call.reserves?.tokens).toBeLessThan(tokens + 1500);
    expect(call.request).toMatchObject({ prompt });
  });
});

describe('a picture that a request leaves out', () => {
  /** A request to this model has room for one picture. */
  const SMALL = 'openai/gpt-4o-mini';
  const shootFour: Script = ({ turn }) => (turn > 4 ? 'done' : shoot({ label: `s${turn}` }));
  const ALL = ['tool s1', 'tool s2', 'tool s3', 'tool s4'];
  /** The oldest of these have left the memory. */
  const MANY = 28;
  const shootMany: Script = ({ turn }) => (turn > MANY ? 'done' : shoot({ label: `s${turn}` }));
  const listLabels = (from: number): string[] =>
    Array.from({ length: MANY + 1 - from }, (_, index) => `tool s${from + index}`);

  test('reaches a fallback that has room for it', async () => {
    const script: Script = (request) =>
      request.turn > 4 && SMALL.endsWith(request.model) ? { kind: 'error', status: 503 } : shootFour(request);
    await run({ model: [SMALL, CLAUDE], tools }, script);
    expect(model.calls.slice(-2).map(({ request }) => listPictures(request))).toEqual([['tool s4'], ALL]);
  });

  test('is stored whole, and reaches the next call of a conversation', async () => {
    const common = { name: 'desk', description: 'Helps', instructions: 'Look.' };
    let chosen = SMALL;
    const desk = modelAgent({ ...common, tools, maxSteps: 40, prepare: () => ({ model: chosen }) });
    const talk = defineTask({
      name: 'talk',
      description: 'Asks twice',
      input: z.null(),
      async run(_input, { call }) {
        await call(desk, 'Go', { conversation: 'one' });
        chosen = CLAUDE;
        await call(desk, 'Again', { conversation: 'one' });
      },
    });
    model.becomes(shootMany);
    const artifacts = new MemoryArtifacts();
    const writes = [jest.spyOn(artifacts, 'put'), jest.spyOn(artifacts, 'record')];
    await callTask<typeof talk>('talk', null, {
      config: defineTeam({ cadre: 'pictures', agents: [desk], tasks: [talk] }),
      artifacts,
    });
    expect(listPictures(last())).toEqual(listLabels(12));
    const written = writes.flatMap(({ mock }) => mock.calls.flat()).map((one) => Buffer.from(one).toString());
    expect(written.filter((text) => text.includes('stub-'))).toEqual([]);
  });

  test('reaches a tool that forwards its messages to another model, unless 20 newer ones follow it', async () => {
    const received: unknown[] = [];
    const keep = ({ messages }: ToolExecutionOptions<unknown>): void => void received.push(messages);
    const look = tool({
      inputSchema: z.object({}),
      onInputAvailable: keep,
      needsApproval: (_input, options) => (keep(options), false),
      execute: async (_input, { messages }) =>
        (await loadSdk(6).generateText({ model: await openModel(GPT), messages, maxRetries: 0 })).text,
    });
    const script: Script = (request) =>
      request.turn === MANY + 1 && SMALL.endsWith(request.model)
        ? { kind: 'answer', toolCalls: [{ name: 'look', input: {} }] }
        : shootMany(request);
    await run({ model: SMALL, maxSteps: 40, tools: { ...tools, look: { ...look, effect: 'read' } } }, script);
    const nested = model.calls.find(({ request }) => GPT.endsWith(request.model))?.request as ScriptedRequest;
    expect(listPictures(nested).slice(-20)).toEqual(listLabels(9));
    expect(readTexts(nested)).toContain('is left out, because the request has room only for newer files');
    expect(received).toHaveLength(2);
    expect(JSON.stringify(received)).not.toContain('stub-');
  });

  test('reaches a tool after a retry if it is among the newest 20, even if the store returns older ones last', async () => {
    const look = tool({
      inputSchema: z.object({}),
      execute: async (_input, { messages }) =>
        (await loadSdk(6).generateText({ model: await openModel(GPT), messages, maxRetries: 0 })).text,
    });
    const fields = { model: LOCAL, maxSteps: 40, tools: { ...tools, look: { ...look, effect: 'read' } } };
    const endWith =
      (reply: ScriptedReply): Script =>
      (request) =>
        request.turn === MANY + 1 && LOCAL.endsWith(request.model) ? reply : shootMany(request);
    const artifacts = new MemoryArtifacts();
    await expect(run(fields, endWith({ kind: 'error', status: 503 }), { artifacts })).rejects.toThrow('503');
    const recall = artifacts.recall.bind(artifacts);
    jest.spyOn(artifacts, 'recall').mockImplementation(async (key) => {
      const content = await recall(key);
      if (content && Buffer.from(content).includes(png('s1'))) await delay(200);
      return content;
    });
    const callLook = endWith({ kind: 'answer', toolCalls: [{ name: 'look', input: {} }] });
    await run(fields, callLook, { artifacts, attempt: 2 });
    const nested = model.calls.find(({ request }) => GPT.endsWith(request.model))?.request as ScriptedRequest;
    expect(listPictures(nested).slice(-20)).toEqual(listLabels(9));
  });

  test('changes no request of a step or its retry, compared with a loop that keeps all pictures', async () => {
    const { effect, ...shot } = tools.screen_shot;
    const loop = { model: await openModel(GPT), instructions: 'Look.', tools: { screen_shot: shot } };
    const agent = new (loadSdk(7).ToolLoopAgent)(loop);
    const listRequests = async (name: string, fields: object): Promise<string[][]> => {
      const artifacts = new FileArtifactStore(`${folder.path}/${name}`);
      // The sizes make the limit of bytes apply, and some pictures are equal.
      const script: Script = ({ turn }) =>
        turn > 30 ? 'done' : shoot({ label: `s${turn % 13}`, bytes: turn % 7 === 0 ? 4_000_000 : 600 });
      const down: Script = (request) =>
        request.turn > 25 ? { kind: 'error', status: 503 } : script(request);
      await expect(run({ maxSteps: 40, ...fields }, down, { artifacts })).rejects.toThrow('503');
      const before = model.calls.map(({ request }) => listPictures(request));
      await run({ maxSteps: 40, ...fields }, script, { artifacts, attempt: 2 });
      expect(model.calls).toHaveLength(6);
      return [...before, ...model.calls.map(({ request }) => listPictures(request))];
    };
    const expected = await listRequests('all', { agent, rights: { screen_shot: { effect } } });
    expect(await listRequests('stubs', { model: GPT, tools })).toEqual(expected);
  }, 120_000);
});

test('a large screenshot causes no summary', async () => {
  const script: Script = ({ turn }) => (turn > 3 ? 'done' : shoot({ label: `s${turn}`, bytes: 1_000_000 }));
  await run({ model: CLAUDE, mcp }, script);
  expect(model.calls).toHaveLength(4);
  expect(listPictures(last())).toEqual(['tool s1', 'tool s2', 'tool s3']);
});
