import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { Call } from '../../../src/activities/calls/call';
import { billedSearches } from '../../../src/models/cost/searches';
import { reportedTier } from '../../../src/models/cost/service-tier';
import { loadPrices, priceInTier, priceOf, usageOf } from '../../../src/models/cost/prices';
import { openModel } from '../../../src/models/providers/providers';
import { callThrough } from '../observed-call';
import { type Billed, billingServerOfFile } from './billing-server';

const server = billingServerOfFile();

type Options = Partial<LanguageModelV3CallOptions>;

/** Makes a call. Returns its cost and its reservation in millionths of a dollar, and the call itself. */
async function cost(name: string, options: Options, billed: Billed, stream = false) {
  server.billed = billed;
  let made:
    | {
        charged: number | undefined;
        reserved: number;
        call: Pick<Call<unknown>, 'reserves' | 'reservesLess'>;
      }
    | undefined;
  const calls = {
    async run<Result>(call: Call<Result>): Promise<Result> {
      const result = await call.run();
      made = { charged: call.usageOf?.(result).microUsd, reserved: call.reserves?.microUsd ?? 0, call };
      return result;
    },
  };
  const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'Hi' }] }];
  await callThrough(
    await openModel(name),
    name,
    { prompt, ...options },
    { calls, stream, outputTokens: 10_000 },
  );
  if (made === undefined) throw new Error('No call was made');
  return made;
}

const LUNA = 'openai/gpt-6-luna';
const HAIKU = 'anthropic/claude-haiku-5-5';
/** Cost of the tokens of one answer of either model. */
const TOKENS = 150;
const FEE = 10_000;

function searchTool(id: `${string}.${string}`, args = {}): Options {
  return { tools: [{ type: 'provider', id, name: 'lookUp', args }] };
}

const tier = (serviceTier: string): Options => ({ providerOptions: { openai: { serviceTier } } });

describe.each([false, true])('streamed: %s', (stream) => {
  it.each<[string, Options, string | undefined, number]>([
    [LUNA, {}, 'default', TOKENS],
    [LUNA, tier('flex'), 'flex', TOKENS / 2],
    [LUNA, tier('flex'), undefined, TOKENS],
    [LUNA, tier('fast'), 'priority', 2 * TOKENS],
    [LUNA, tier('priority'), 'default', TOKENS],
    [LUNA, tier('priority'), undefined, 2 * TOKENS],
    [LUNA, {}, 'priority', 2 * TOKENS],
    [
      'openrouter/openai/gpt-6-luna',
      { providerOptions: { openrouter: { service_tier: 'flex' } } },
      'flex',
      TOKENS / 2,
    ],
    [
      'google/gemini-4-carbon',
      { providerOptions: { google: { service_tier: 'priority' } } },
      'priority',
      10_800,
    ],
    ['anthropic/claude-opus-5-5', { providerOptions: { anthropic: { speed: 'fast' } } }, 'fast', 12_000],
    ['anthropic/claude-opus-5-5', { providerOptions: { anthropic: { speed: 'fast' } } }, 'standard', 6000],
  ])('%s with %j, answered in the tier %s, costs %d', async (name, options, reported, charged) => {
    const billed = reported === undefined ? {} : { tier: reported };
    expect(await cost(name, options, billed, stream)).toMatchObject({ charged });
  });

  it("charges Anthropic's searches", async () => {
    const tool = searchTool('anthropic.web_search_20250305');
    const { charged } = await cost(HAIKU, tool, { actions: ['search', 'search'] }, stream);
    expect(charged).toBe(TOKENS + 2 * FEE);
  });

  it("charges OpenAI's searches at the same fee in every tier, and no opened pages", async () => {
    const options = { ...searchTool('openai.web_search'), ...tier('flex') };
    const { charged } = await cost(
      LUNA,
      options,
      { tier: 'flex', actions: ['search', 'open_page', 'search'] },
      stream,
    );
    expect(charged).toBe(TOKENS / 2 + 2 * FEE);
  });
});

describe('the reservation', () => {
  it('is for the requested tier', async () => {
    const reserved = async (name: string) => (await cost(LUNA, tier(name), {})).reserved;
    const standard = await reserved('auto');
    expect((await reserved('flex')) / standard).toBeCloseTo(0.5, 3);
    expect((await reserved('fast')) / standard).toBeCloseTo(2, 3);
  });

  it('ignores a tier in the options of another provider', async () => {
    const reserved = async (name: string) => (await cost(HAIKU, tier(name), {})).reserved;
    expect(await reserved('flex')).toBe(await reserved('auto'));
  });

  it.each<[string, Options, number]>([
    [HAIKU, searchTool('anthropic.web_search_20250305', { maxUses: 5 }), 5],
    [HAIKU, searchTool('anthropic.web_search_20250305'), 1],
    [HAIKU, searchTool('anthropic.web_fetch_20250910', { maxUses: 5 }), 0],
    [LUNA, { ...searchTool('openai.web_search'), providerOptions: { openai: { maxToolCalls: 3 } } }, 3],
  ])('of %s with %j includes %d fees', async (name, options, fees) => {
    const added = (await cost(name, options, {})).reserved - (await cost(name, {}, {})).reserved;
    expect(Math.floor(added / FEE)).toBe(fees);
  });

  it('keeps the fees if the output is limited to the rest of a budget', async () => {
    const { call, reserved } = await cost(
      HAIKU,
      searchTool('anthropic.web_search_20250305', { maxUses: 5 }),
      {},
    );
    const short = { limit: 'money', used: 0, reserved: 0, asked: reserved / 1e6, allowed: 0.06 };
    const less = call.reservesLess?.(call.reserves as never, short as never);
    expect(less?.microUsd).toBeGreaterThan(59_990);
    expect(less?.microUsd).toBeLessThanOrEqual(60_000);
  });
});

test.each([
  ['google/gemini-4-carbon', 2],
  ['google/gemini-2.5-flash-lite', 1],
])('two queries of %s cost %d fees', (name, fees) => {
  const providerMetadata = { google: { groundingMetadata: { webSearchQueries: ['a', '', 'b', 'a'] } } };
  expect(billedSearches(name, {}, { content: [], providerMetadata })).toBe(fees);
});

test.each([
  [{ bedrock: { serviceTier: { type: 'flex' } } }, 'flex'],
  [{ vertex: { serviceTier: null, usageMetadata: { trafficType: 'ON_DEMAND_PRIORITY' } } }, 'priority'],
  [{ vertex: { serviceTier: null, usageMetadata: { trafficType: 'ON_DEMAND' } } }, 'standard'],
  [{ anthropic: { usage: { service_tier: 'priority' } } }, undefined],
])('%j reports the tier %s', (metadata, reported) => {
  expect(reportedTier(metadata)).toBe(reported);
});

test('cached input keeps its price in a tier that does not lower it', () => {
  const name = 'google/gemini-3.1-pro-preview';
  expect(priceInTier(name, priceOf(name, loadPrices({})), 'flex')).toMatchObject({
    input: 1,
    cachedInput: 0.2,
    long: { over: 200_000, input: 2, cachedInput: 0.4 },
  });
});

test.each([
  [{}, 550 + FEE],
  [{ search: 0.002, tiers: { flex: 0.8 } }, 880 + 2000],
])("a user's price with %j takes the rest from the built-in table", (fields, charged) => {
  const price = priceInTier(LUNA, { input: 1, output: 1, ...fields }, 'flex');
  expect(usageOf(LUNA, { inputTokens: 1000, outputTokens: 100, searches: 1 }, price).microUsd).toBe(charged);
});

describe("OpenAI's cache of 12 hours", () => {
  const long = { providerOptions: { openai: { promptCacheOptions: { ttl: '12h' } } } };

  test.each([
    [LUNA, false],
    [LUNA, true],
    [`openrouter/${LUNA}`, false],
    [`openrouter/${LUNA}`, true],
  ])('costs 2.5 times the input price for %s (streamed: %s)', async (name, stream) => {
    const { charged } = await cost(name, long, { longWrites: 600 }, stream);
    expect(charged).toBe(200 * 0.1 + 200 * 0.125 + 600 * 0.25 + 100 * 0.5);
  });

  test('is reserved for the request, and for a single breakpoint', async () => {
    const providerOptions = { openai: { promptCacheBreakpoint: { mode: 'explicit', ttl: '12h' } } };
    const prompt = [
      { role: 'user' as const, content: [{ type: 'text' as const, text: 'Hi', providerOptions }] },
    ];
    for (const options of [long, { prompt }]) {
      const { reserved, call } = await cost(LUNA, options, {});
      const input = (call.reserves?.tokens ?? 0) - 10_000;
      expect(reserved).toBe(Math.ceil(input * 0.5 + 10_000 * 0.75));
    }
  });
});
