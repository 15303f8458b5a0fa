// Uses the real AI SDK with a scripted model that simulates Anthropic's cache.
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3Prompt,
  SharedV3ProviderOptions,
} from '@ai-sdk/provider';
import { ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import type { ModelUsage } from '../../../src/core/budget/usage';
import { modelAgent } from '../../../src/models/model-agent';
import { withPromptCaching } from '../../../src/models/providers/prompt-caching';
import { openModel } from '../../../src/models/providers/providers';
import { countTokens } from '../../../src/models/call/price-call';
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

test('a single question and the models of other makers get no cache options', async () => {
  await call({ prompt: conversation().slice(0, 2) });
  expect(lastBody()).not.toContain('cache_control');
  await call({ prompt: conversation() }, 'openrouter/openai/gpt-5.4');
  expect(lastBody()).not.toContain('cache_control');
});

test.each([false, true])(
  'a write for one hour is reserved and charged at twice the input price (stream: %s)',
  async (stream) => {
    const { reserves, usage } = await call({ prompt: conversation(), providerOptions: HOUR }, SONNET, stream);
    expect(lastBody().match(/"cache_control":{.*?}/g)).toEqual([
      '"cache_control":{"type":"ephemeral","ttl":"1h"}',
    ]);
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

test('Claude through OpenRouter gets the option of the whole request', async () => {
  const name = 'openrouter/anthropic/claude-sonnet-4.6';
  await call({ prompt: conversation() }, name);
  expect(lastBody()).toContain('"cache_control":{"type":"ephemeral"}');
  await call({ prompt: conversation(), providerOptions: HOUR }, name);
  expect(lastBody()).toContain('"cache_control":{"type":"ephemeral","ttl":"1h"}');
});

test.each([
  [
    'amazon-bedrock',
    'amazon-bedrock/us.anthropic.claude-opus-5-5',
    { bedrock: { cachePoint: { type: 'default' } } },
  ],
  ['amazon-bedrock', 'amazon-bedrock/anthropic.claude-3-haiku-20240307-v1:0', undefined],
  [
    'vertex.anthropic.messages',
    'vertex/claude-opus-5-5',
    { anthropic: { cacheControl: { type: 'ephemeral' } } },
  ],
])('%s gets its own kind of breakpoint for %s', (provider, name, breakpoint) => {
  const { prompt } = withPromptCaching({ prompt: conversation() }, provider, name);
  expect(prompt.map(({ providerOptions }) => providerOptions)).toEqual([
    breakpoint,
    breakpoint,
    undefined,
    breakpoint,
  ]);
});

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
