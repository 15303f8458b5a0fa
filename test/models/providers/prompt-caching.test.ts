// Uses the real AI SDK with a scripted model that simulates Anthropic's cache.
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3Prompt,
  SharedV3ProviderOptions,
} from '@ai-sdk/provider';
import { ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import type { ModelUsage } from '../../../src/core/budget/usage';
import { modelAgent } from '../../../src/models/model-agent';
import { MEMORY_RULE } from '../../../src/models/memory/memory-paragraph';
import { withoutVariableFields } from '../../../src/testing/cassette/supplied';
import { withPromptCaching } from '../../../src/models/providers/prompt-caching';
import { openModel } from '../../../src/models/providers/providers';
import { countTokens } from '../../../src/models/call/price-call';
import { loadPrices, priceOf } from '../../../src/models/cost/prices';
import { findCacheFormat } from '../../../src/models/providers/cache-breakpoints';
import { billedUsage } from '../../../src/models/cost/billed-usage';
import { type ObservedCall, observedCall } from '../observed-call';
import { callScripted, modelOfFile } from '../scripted';

const SONNET = 'anthropic/claude-sonnet-4-6';
const OFF = { anthropic: { cacheControl: false } };
const HOUR = { anthropic: { cacheControl: { type: 'ephemeral', ttl: '1h' } } };
const model = modelOfFile();

let texts = 0;
/** Returns a new text with about this number of tokens. */
const textOf = (tokens: number): string => `${(texts += 1)} ${'abc '.repeat(tokens)}`;
const lastBody = (): string => JSON.stringify(model.calls.at(-1)?.request.body);

/** Runs a tool loop whose prompt starts at 5,000 tokens and grows by 2,000 per call. */
async function loop(
  calls: number,
  width: number,
  providerOptions: SharedV3ProviderOptions = {},
): Promise<ModelUsage> {
  const read = tool({ inputSchema: z.object({ page: z.number() }), execute: () => textOf(1930 / width) });
  const agent = new ToolLoopAgent({
    model: SONNET,
    instructions: textOf(4780),
    tools: { read },
    providerOptions,
  });
  const reader = modelAgent({
    name: 'reader',
    description: 'Reads',
    agent,
    rights: { read: { effect: 'read' } },
  });
  const { usage } = await callScripted(model, reader, {}, ({ turn }) => ({
    kind: 'answer',
    usage: { outputTokens: 0 },
    ...(turn === calls
      ? { text: 'done' }
      : { toolCalls: Array.from({ length: width }, (_, page) => ({ name: 'read', input: { page } })) }),
  }));
  return usage[0] as ModelUsage;
}

function conversation(): LanguageModelV3Prompt {
  return [
    { role: 'system', content: textOf(2000) },
    { role: 'user', content: [{ type: 'text', text: 'Hello' }] },
    { role: 'assistant', content: [{ type: 'text', text: 'Hi' }] },
    { role: 'user', content: [{ type: 'text', text: 'Continue' }] },
  ];
}

async function call(
  options: LanguageModelV3CallOptions,
  name = SONNET,
  stream = false,
): Promise<ObservedCall> {
  model.becomes(() => ({ kind: 'answer', text: 'done', usage: { outputTokens: 0 } }));
  return observedCall(await openModel(name), name, options, stream);
}

test('a loop of ten calls costs less than a third of its price without caching', async () => {
  const before = await loop(10, 1, OFF);
  expect(lastBody()).not.toContain('cache_control');
  const after = await loop(10, 1);
  expect(before).toMatchObject({ calls: 10, cachedTokens: 0, microUsd: before.inputTokens * 3 });
  // The figures in docs/guides/costs.md.
  expect([before, after].map(({ microUsd }) => (microUsd / 1e6).toFixed(2))).toEqual(['0.42', '0.12']);
  expect(after.microUsd).toBeLessThan(before.microUsd / 3);
});

test('the previous request is read from the cache after 30 parallel tool calls', async () => {
  const { cachedTokens } = await loop(3, 30);
  expect(cachedTokens).toBeGreaterThan(2 * 4780 + 1930);
});

test('a conversation is cached, and the key of its record has no cache options', async () => {
  const prompt = conversation();
  const first = await call({ prompt });
  expect(first.request).toEqual({ prompt, maxOutputTokens: 32_000 });
  expect(JSON.stringify(first.request)).not.toContain('cacheControl');
  expect(first.usage?.microUsd).toBeGreaterThan(2000 * 3.75);
  const { usage } = await call({ prompt });
  expect(usage?.cachedTokens).toBeGreaterThan(2000);
  expect(usage?.microUsd).toBeLessThan(1000);
});

test.each([false, true])(
  'a write for one hour is reserved and charged at twice the input price (stream: %s)',
  async (stream) => {
    const { reserves, usage } = await call({ prompt: conversation(), providerOptions: HOUR }, SONNET, stream);
    expect(lastBody().match(/"cache_control":{.*?}/g)).toEqual(
      Array(3).fill('"cache_control":{"type":"ephemeral","ttl":"1h"}'),
    );
    expect(usage?.microUsd).toBeGreaterThan(2000 * 6);
    expect(reserves?.microUsd).toBe(((reserves?.tokens ?? 0) - 32_000) * 6 + 32_000 * 15);
  },
);

test("the user's breakpoints are the only ones, and each is charged for its lifetime", async () => {
  const { usage } = await call({
    prompt: [
      { role: 'system', content: textOf(2000), providerOptions: HOUR },
      ...conversation().slice(1, 3),
      {
        role: 'user',
        content: [
          {
            type: 'text',
            text: textOf(4000),
            providerOptions: { anthropic: { cacheControl: { type: 'ephemeral' } } },
          },
        ],
      },
    ],
  });
  expect(lastBody().match(/cache_control/g)).toHaveLength(2);
  expect(usage?.microUsd).toBeCloseTo(2000 * 6 + 4000 * 3.75, -3.3);
});

describe('hosts of model objects', () => {
  const CLAUDE = { anthropic: { cacheControl: { type: 'ephemeral' } } };
  const GPT = { openai: { promptCacheBreakpoint: { mode: 'explicit' } } };
  const BEDROCK = { bedrock: { cachePoint: { type: 'default' } } };
  const OPENROUTER = { openrouter: { cacheControl: { type: 'ephemeral' } } };

  async function send(provider: string, id: string, request: LanguageModelV3CallOptions) {
    const ask = jest.fn();
    await withPromptCaching({ provider } as LanguageModelV3, `${provider.split('.')[0]}/${id}`, ask)(request);
    return ask.mock.calls[0][0] as LanguageModelV3CallOptions;
  }

  it.each([
    ['amazon-bedrock', 'us.anthropic.claude-opus-5-5', BEDROCK, BEDROCK],
    ['vertex.anthropic.messages', 'claude-opus-5-5', CLAUDE, CLAUDE],
    ['gateway', 'anthropic/claude-opus-5.5', CLAUDE, CLAUDE],
    ['openrouter', 'anthropic/claude-opus-5.5', OPENROUTER, undefined],
    ['gateway', 'openai/gpt-6-luna', GPT, undefined],
    ['azure.responses', 'gpt-5.6-luna', GPT, undefined],
  ])('%s gets its own kind of breakpoint for %s', async (provider, id, instructions, message) => {
    const { prompt } = await send(provider, id, { prompt: conversation() });
    const options = prompt.map(({ providerOptions }) => providerOptions);
    expect(options).toMatchObject([instructions, message, undefined, message]);
  });

  it.each([
    ['amazon-bedrock', 'anthropic.claude-3-haiku-20240307-v1:0', {}],
    ['azure.responses', 'gpt-35-turbo', {}],
    ['azure.responses', 'my-deployment', {}],
    ['openai.responses', 'gpt-5.5', {}],
    ['compatible.chat', 'gpt-6-luna', {}],
    ['openrouter', 'google/gemini-3.7-flash', {}],
    ['gateway', 'anthropic/claude-opus-5.5', { gateway: { caching: 'auto' } }],
    ['openai.responses', 'gpt-6-luna', { openai: { promptCacheOptions: { mode: 'explicit' } } }],
  ])('a request to %s for %s with %j stays as it is', async (provider, id, providerOptions) => {
    const request = { prompt: conversation(), providerOptions };
    expect(await send(provider, id, request)).toBe(request);
  });
});

test.each([
  SONNET,
  'openai/gpt-6-luna',
  'openrouter/anthropic/claude-sonnet-4.6',
  'openrouter/openai/gpt-6-luna',
])('cassettes and keys do not show the breakpoints and the split instructions of %s', async (name) => {
  const system = { role: 'system', content: `Help.\n\n${MEMORY_RULE}\nIt is empty.` } as const;
  const prompt = conversation().with(0, system);
  await call({ prompt, providerOptions: OFF }, name);
  const plain = model.calls.at(-1)?.request.body;
  const { request } = await call({ prompt }, name);
  expect(lastBody()).toMatch(/"Help\.","(?:cache_control|prompt_cache_breakpoint)"/);
  expect(withoutVariableFields(model.calls.at(-1)?.request.body)).toEqual(withoutVariableFields(plain));
  expect(request).toMatchObject({ prompt });
  expect(JSON.stringify(request)).not.toMatch(/cache/i);
});

test('a server that refuses the breakpoints gets the request without them, and then no more', async () => {
  const name = 'openai/gpt-6-sol';
  const opened = await openModel(name);
  model.calls.length = 0;
  model.becomes(({ body }) =>
    JSON.stringify(body).includes('prompt_cache')
      ? { kind: 'error', status: 400, message: 'prompt_cache_breakpoint is not supported on this model' }
      : 'done',
  );
  await observedCall(opened, name, { prompt: conversation() });
  await observedCall(opened, name, { prompt: conversation() });
  expect(model.calls.map(({ reply }) => reply === 'done')).toEqual([false, true, true]);
});

test.each([
  ['30m', 1.25],
  ['12h', 2.5],
])(
  "a write to OpenAI's cache for %s is reserved and charged at %d times the input price",
  async (ttl, factor) => {
    const providerOptions = { openai: { promptCacheOptions: { ttl } } };
    const { reserves, usage } = await call({ prompt: conversation(), providerOptions }, 'openai/gpt-6-luna');
    expect(usage?.microUsd).toBeGreaterThan(2000 * 0.1 * factor);
    expect(reserves?.microUsd).toBeGreaterThan(8000 * 0.1 * factor);
  },
);

test.each([
  [
    'Bedrock',
    {
      cacheDetails: [
        { ttl: '5m', inputTokens: 70 },
        { ttl: '1h', inputTokens: 30 },
      ],
    },
    30,
  ],
  ['OpenRouter', {}, 100],
])('the writes for one hour are found in the usage of %s', (_host, raw, tokens) => {
  const usage = billedUsage({
    inputTokens: { total: 100, noCache: 0, cacheRead: 0, cacheWrite: 100 },
    outputTokens: { total: 1, text: 1, reasoning: 0 },
    raw,
  });
  expect(countTokens(usage, { inputTokens: 0, outputTokens: 0, forAnHour: true }).cacheWrite1hTokens).toBe(
    tokens,
  );
});

test('every built-in model that gets breakpoints has a higher price for cache writes', () => {
  const prices = loadPrices({});
  const lacking = Object.keys(prices.models).filter((name) => {
    if (findCacheFormat({ prompt: [] }, 'gateway', name) === undefined) return false;
    const price = priceOf(name, prices);
    return [price, price?.long ?? price].some((rates) => (rates?.cacheWrite ?? 0) <= (rates?.input ?? 0));
  });
  expect(lacking).toEqual([]);
});

test.each([SONNET, 'openai/gpt-6-luna'])(
  'single calls of %s do not write a system message that differs in each call',
  async (name) => {
    const rules = textOf(10);
    const send = (): Promise<ObservedCall> => {
      const prompt = conversation().slice(0, 2).toSpliced(0, 0, { role: 'system', content: rules });
      return call({ prompt }, name);
    };
    await send();
    const { usage } = await send();
    const input = loadPrices({}).models[name]?.input ?? 0;
    expect(usage?.microUsd).toBe(Math.ceil((usage?.inputTokens ?? 0) * input));
  },
);

test('a refusal of the breakpoints in one request does not end the caching of others', async () => {
  const name = 'anthropic/claude-opus-5-5';
  const opened = await openModel(name);
  const message = 'messages.0.content.1.text: cache_control cannot be set for empty text blocks';
  model.calls.length = 0;
  let requests = 0;
  model.becomes(() => ((requests += 1) === 1 ? { kind: 'error', status: 400, message } : 'done'));
  await observedCall(opened, name, { prompt: conversation() });
  await observedCall(opened, name, { prompt: conversation() });
  const marked = model.calls.map(({ request }) => JSON.stringify(request.body).includes('cache_control'));
  expect(marked).toEqual([true, false, true]);
});

test('single calls do not write instructions that a hook changes in each call', async () => {
  const instructions = textOf(10);
  const agent = new ToolLoopAgent({
    model: SONNET,
    instructions,
    prepareCall: (settings) => ({ ...settings, instructions: `${instructions}\n${textOf(2000)}` }),
  });
  const sorter = modelAgent({ name: 'sorter', description: 'Sorts', agent });
  await callScripted(model, sorter, {}, () => 'done');
  expect(lastBody()).not.toContain('cache_control');
});
