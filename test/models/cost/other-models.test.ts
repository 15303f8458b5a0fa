// The cost of calls in which the provider runs another model.
import { createAnthropic } from '@ai-sdk/anthropic';
import type { JSONObject, LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { CallCharges } from '../../../src/activities/calls/call-charges';
import { priceOf } from '../../../src/models/cost/prices';
import { languageModel } from '../../../src/models/providers/model-object';
import { observedCall } from '../observed-call';

type Options = Partial<LanguageModelV3CallOptions>;

const HAIKU = 'claude-haiku-5-5';
const OPUS = 'claude-opus-5-5';
const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'Hi' }] }];

const tokens = (input_tokens: number, output_tokens: number) => ({ input_tokens, output_tokens });

/** Returns the list price of tokens in millionths of a dollar. */
function cost(model: string, input: number, output: number): number {
  const price = priceOf(`anthropic/${model}`);
  if (price === undefined) throw new Error(`${model} has no price`);
  return Math.round(input * price.input + output * price.output);
}

function callClaude(options: Options, usage: object = tokens(1000, 500), model = HAIKU) {
  const content = [{ type: 'text', text: 'Done.' }];
  const fetch = async () =>
    Response.json({ id: 'm', type: 'message', content, stop_reason: 'end_turn', usage });
  const provider = createAnthropic({ baseURL: 'http://127.0.0.1/v1', apiKey: 'any', fetch });
  return observedCall(languageModel<never>(provider(model)), `anthropic/${model}`, {
    prompt,
    maxOutputTokens: 1000,
    ...options,
  });
}

const withAdvisor = (args: JSONObject): Options => ({
  tools: [{ type: 'provider', id: 'anthropic.advisor_20260301', name: 'advisor', args }],
});
const withFallback = (model: string): Options => ({
  providerOptions: { anthropic: { fallbacks: [{ model }] } },
});

test('an advisor costs its own price', async () => {
  const iterations = [
    { type: 'message', ...tokens(10_000, 100) },
    { type: 'advisor_message', model: OPUS, ...tokens(10_000, 2000) },
    { type: 'message', ...tokens(10_000, 400) },
  ];
  const { usage } = await callClaude(withAdvisor({ model: OPUS }), { ...tokens(20_000, 500), iterations });
  expect(usage).toMatchObject({
    model: `anthropic/${HAIKU}`,
    calls: 1,
    tokens: 32_500,
    microUsd: cost(HAIKU, 20_000, 500) + cost(OPUS, 10_000, 2000),
  });
});

test.each([
  [0, 0],
  [100, cost(HAIKU, 1000, 100)],
])(
  'a fallback on the server costs its own price, after a try with %i output tokens',
  async (output, ofTry) => {
    const iterations = [
      { type: 'message', model: HAIKU, ...tokens(1000, output) },
      { type: 'fallback_message', model: OPUS, ...tokens(1000, 500) },
    ];
    const { usage } = await callClaude(withFallback(OPUS), { ...tokens(1000, 500), iterations });
    expect(usage?.microUsd).toBe(ofTry + cost(OPUS, 1000, 500));
  },
);

test('a model without a price that the provider chooses is not free', async () => {
  const iterations = [{ type: 'fallback_message', model: 'claude-unknown', ...tokens(1000, 500) }];
  const { usage } = await callClaude({}, { ...tokens(1000, 500), iterations });
  expect(usage).toMatchObject({ microUsd: cost(HAIKU, 1000, 500), unpriced: true });
});

test('a budget reserves each consultation, and the most expensive fallback', async () => {
  const advised = await callClaude(withAdvisor({ model: OPUS, maxUses: 3 }));
  expect(advised.reserves?.microUsd).toBeGreaterThan(3 * cost(OPUS, 600, 4096));
  const replaced = await callClaude(withFallback(OPUS));
  expect(replaced.reserves).toEqual((await callClaude(withFallback(OPUS), undefined, OPUS)).reserves);
});

test.each([
  ['advisor', withAdvisor({ model: 'claude-unknown' })],
  ['fallback', withFallback('claude-unknown')],
])('a budget gets the name of the %s without a price', async (_what, options) => {
  const { reserves } = await callClaude(options);
  const reserve = jest.fn();
  const entry = { call: 'key', name: `anthropic/${HAIKU}`, reserves };
  await new CallCharges({ reserve } as never, console).reserve(entry as never);
  expect(reserve.mock.calls[0].slice(1)).toEqual([
    { tokens: expect.any(Number), microUsd: expect.any(Number), calls: 1, unpriced: true },
    'anthropic/claude-unknown',
  ]);
});

describe('the gateway', () => {
  const served = { canonicalSlug: 'anthropic/claude-opus-5.5' };
  const first = { canonicalSlug: 'anthropic/claude-haiku-5.5' };
  const modelAttempts = [
    { ...first, success: false },
    { ...served, success: true },
  ];

  it.each<[string, string[], JSONObject, number]>([
    ['the list price without a fallback', [], { cost: '0.5', routing: first }, cost(HAIKU, 1000, 500)],
    ['its reported cost with a fallback', ['zai/glm-5'], { cost: '0.5' }, 500_000],
    ['its reported cost for an unrequested model', [], { cost: '0.5', routing: served }, 500_000],
    [
      "the fallback's price with the user's own key",
      [served.canonicalSlug],
      { cost: '0', routing: { ...first, modelAttempts } },
      cost(OPUS, 1000, 500),
    ],
  ])('charges %s', async (_what, models, gateway, microUsd) => {
    const answer = {
      content: [{ type: 'text', text: 'Done.' }],
      finishReason: { unified: 'stop' },
      usage: { inputTokens: { total: 1000 }, outputTokens: { total: 500 } },
      providerMetadata: { gateway },
      warnings: [],
    };
    const model = { provider: 'gateway', doGenerate: async () => answer } as unknown as LanguageModelV3;
    const options = { prompt, providerOptions: { gateway: { models } } };
    const { usage, reserves } = await observedCall(model, `gateway/${first.canonicalSlug}`, options);
    expect([usage?.microUsd, usage?.unpriced, reserves?.unpriced]).toEqual([microUsd, undefined, undefined]);
  });
});
