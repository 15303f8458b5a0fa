// A conversation outgrows the context window of a local server.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { z } from 'zod';
import { noteWindow } from '../../../src/models/call/context-window';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { type CallOptions, callAgent } from '../../../src/testing/call-agent';
import {
  type Script,
  ScriptedModel,
  type ScriptedModelOptions,
  type ScriptedRequest,
} from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { DOWN, calling } from './attempts';

const folder = TemporaryFolder.ofEachTest();
let server: ScriptedModel | undefined;
let pages: number;
let attempt: number;
beforeEach(() => {
  pages = 0;
  attempt = 0;
});
afterEach(async () => {
  delete process.env['CADRE_PRICES'];
  await server?.close();
});

const isSummary = ({ system }: ScriptedRequest): boolean => system.startsWith('Summarise');
const listRequests = (): ScriptedRequest[] => server?.calls.map(({ request }) => request) ?? [];
const LONG_ANSWER = 'word'.repeat(1000);

/** Reads `count` pages of 500 tokens, and then answers. */
const reading =
  (count: number, answer = 'done'): Script =>
  (request) => {
    if (isSummary(request)) return 'Summary';
    return pages < count ? calling('page', {}) : answer;
  };

/** Runs the next attempt of the step against a new server. */
async function run(model: string, options: ScriptedModelOptions, script: Script, more: CallOptions = {}) {
  await server?.close();
  server = await ScriptedModel.start(script, options);
  for (const name of ['CADRE_MODEL_URL', 'LLAMACPP_BASE_URL', 'OLLAMA_HOST']) process.env[name] = server.url;
  const agent = modelAgent({
    name: 'reader',
    description: 'Reads',
    instructions: 'Read.',
    model,
    tools: {
      page: {
        description: 'Returns a page',
        input: z.object({}),
        effect: 'read',
        run: () => `page ${(pages += 1)} `.padEnd(2000, '.'),
      },
    },
  });
  const artifacts = new FileArtifactStore(join(folder.path, 'store'));
  return callAgent(agent, 'the task', { artifacts, attempt: (attempt += 1), ...more });
}

function setWindowInPrices(contextWindow: number): void {
  const file = (process.env['CADRE_PRICES'] = join(folder.path, 'prices.json'));
  writeFileSync(file, JSON.stringify({ models: { 'compatible/*': { input: 0, output: 0, contextWindow } } }));
}

test('an answer that fills an unknown window leads to a summary, not to a higher limit', async () => {
  const { output, decisions } = await run(
    'compatible/small',
    { contextWindow: 4096 },
    reading(6, LONG_ANSWER),
  );
  expect(output).toBe(LONG_ANSWER);
  expect(decisions).toMatchObject([{ rationale: expect.stringContaining('exceeded the context window') }]);
  expect(new Set(listRequests().map(({ maxOutputTokens }) => maxOutputTokens))).toEqual(new Set([4096]));
});

test('a retry pays neither for that answer nor for the summary again', async () => {
  const script = reading(6, LONG_ANSWER);
  const failing: Script = (request) => (isSummary(request) ? DOWN : script(request));
  const afterSummary: Script = (request) =>
    !isSummary(request) && listRequests().some(isSummary) ? DOWN : script(request);
  await expect(run('compatible/small', { contextWindow: 4096 }, afterSummary)).rejects.toThrow('503');
  expect((await run('compatible/small', {}, failing)).output).toBe(LONG_ANSWER);
  expect(listRequests()).toHaveLength(1);
});

test('an answer that can never fit fails at once, and a person can retry it with a larger window', async () => {
  const script = reading(0, LONG_ANSWER);
  await expect(run('llamacpp/small', { contextWindow: 700 }, script)).rejects.toMatchObject({
    type: 'ModelRefused',
    message: expect.stringContaining('context window of 700 tokens was full'),
  });
  expect(listRequests()).toHaveLength(1);
  const { output } = await run('llamacpp/small', { contextWindow: 7000 }, script, { resolutions: 1 });
  expect(output).toBe(LONG_ANSWER);
});

test.each([
  ['llamacpp/small', { contextWindow: 4000 }],
  ['ollama/small', { contextWindow: 4000, dropsMessages: true }],
  ['compatible/small', {}],
])('%s is summarised at 80 %% of the window of its server or the price file', async (model, options) => {
  setWindowInPrices(4000);
  const { decisions } = await run(model, options, reading(8));
  expect(decisions).toMatchObject([{ rationale: expect.stringContaining('nearly filled') }]);
  for (const request of listRequests()) expect(request.messages[0]?.text).toContain('the task');
});

test('a retry keeps the window of a recorded answer', async () => {
  setWindowInPrices(4000);
  const script = reading(6);
  const stop = new AbortController();
  const stopping: Script = (request) => {
    if (!isSummary(request)) return script(request);
    stop.abort();
    return { kind: 'hang' };
  };
  await expect(run('compatible/small', {}, stopping, { signal: stop.signal })).rejects.toBeDefined();
  setWindowInPrices(400_000);
  await run('compatible/small', {}, script);
  expect(listRequests().map(isSummary)).toEqual([true, false]);
});

test('an answer to a part of the only message is not used', async () => {
  const options = { contextWindow: 50, dropsMessages: true };
  await expect(run('ollama/small', options, reading(0))).rejects.toThrow('has read only a part');
});

describe.each([
  ['name', true],
  ['name', false],
  ['object', true],
  ['object', false],
])('a model %s of Ollama (streamed: %s) that reads half of its window', (kind, stream) => {
  async function read(text: string) {
    const reply = { kind: 'answer', text: 'No risks', rawUsage: { prompt_tokens: 2050 } } as const;
    server = await ScriptedModel.start(() => reply, { contextWindow: 4096, dropsMessages: true });
    const baseURL = (process.env['OLLAMA_HOST'] = server.url);
    const model =
      kind === 'name'
        ? 'ollama/small'
        : createOpenAICompatible({ name: 'ollama', baseURL, includeUsage: true })('small');
    return callAgent(
      modelAgent({ name: 'reader', description: 'Reads', instructions: 'Read.', model, stream }),
      text,
    );
  }

  test.each(['This is one clause. ', '12,7,3\n', '这是合同中的一项条款。'])(
    'fails its step if the text is longer: %j',
    async (line) => {
      await expect(read(line.repeat(830))).rejects.toMatchObject({
        type: 'ModelRefused',
        message: expect.stringContaining('has read only a part'),
      });
    },
  );

  test('answers a prompt that has this size', async () => {
    expect((await read('This is one clause. '.repeat(405))).output).toBe('No risks');
  });
});

test('text that Ollama drops during an answer is reported', async () => {
  const options = { contextWindow: 700, dropsMessages: true };
  const { decisions } = await run('ollama/small', options, reading(0, LONG_ANSWER));
  expect(decisions).toMatchObject([{ type: 'promptShortened' }]);
});

test.each([
  ['compatible/small', true],
  ['anthropic/claude-haiku-5-5', false],
])('a short answer of %s that is cut off at 1,024 tokens has filled the context: %s', (name, isFull) => {
  const answer = {
    content: [],
    finishReason: { unified: 'length', raw: 'length' },
    usage: { inputTokens: { total: 1000 }, outputTokens: { total: 24 } },
  } as unknown as Parameters<typeof noteWindow>[0];
  const noted = noteWindow(answer, { prompt: [], maxOutputTokens: 25 }, { name, listed: undefined });
  expect(noted.providerMetadata?.['cadre']?.['overflow'] !== undefined).toBe(isFull);
});
