import { join } from 'node:path';
import { CadreError } from '../../src/core/errors/failures';
import type { Price } from '../../src/models/cost/price-file';
import { loadPrices, priceOf, reserveFor, usageOf } from '../../src/models/cost/prices';
import { TemporaryFolder } from '../support/temporary-folder';

const CHEAP: Price = { input: 2, cachedInput: 0.5, cacheWrite: 2.5, output: 8 };
const TIERED: Price = { ...CHEAP, long: { over: 1000, input: 4, output: 12 } };

const folder = TemporaryFolder.ofEachTest();

/** Returns an environment whose CADRE_PRICES is a file with `content`. */
function withPrices(content: unknown): Record<string, string> {
  const text = typeof content === 'string' ? content : JSON.stringify(content);
  return { CADRE_PRICES: folder.write('prices.json', text) };
}

test.each([
  ['anthropic/claude-haiku-5-5', 2500],
  ['openai/gpt-6-luna', 2500],
  ['azure/gpt-5.6-sol', 2500],
  ['openai/gpt-5.5', 2000],
  ['compatible/other', 2000],
])('without `cacheWrite` in the price file, 1,000 written tokens of %s cost %d', (model, microUsd) => {
  const models = { [model]: { input: 2, output: 8 } };
  const price = priceOf(model, loadPrices(withPrices({ date: '2027-01-01', models })));
  const tokens = { inputTokens: 1000, cacheWriteTokens: 1000, outputTokens: 0 };
  expect([usageOf(model, tokens, price).microUsd, reserveFor(tokens, price).microUsd]).toEqual([
    microUsd,
    microUsd,
  ]);
});

test('a built-in price without `cacheWrite` gets the usual one, also for long inputs', () => {
  expect(priceOf('openai/gpt-6-astra-law', loadPrices({}))).toMatchObject({
    input: 10,
    cacheWrite: 12.5,
    long: { input: 20, cacheWrite: 25 },
  });
});

describe('the built-in list', () => {
  const builtIn = loadPrices({});

  it('names its date and its source', () => {
    expect(builtIn.date).toMatch(/^\d{4}-\d\d-\d\d$/);
    expect(builtIn.source).toMatch(/\w+ \d/);
  });

  it('is itself a valid file of prices', () => {
    expect(loadPrices(withPrices(builtIn))).toEqual(builtIn);
  });

  it.each(Object.keys(builtIn.models).filter((name) => !name.endsWith('/*') && !name.includes('embedding')))(
    'has a lower price for cached input than for other input, and a higher one for output: %s',
    (model) => {
      const { input, cachedInput = input, output, long } = builtIn.models[model] as Price;
      expect(cachedInput).toBeLessThanOrEqual(input);
      expect(output).toBeGreaterThan(input);
      expect(long?.input ?? input).toBeGreaterThanOrEqual(input);
    },
  );

  it('has local models for free', () => {
    for (const model of ['ollama/llama3.2', 'vllm/Qwen/Qwen3-8B', 'lmstudio/any']) {
      expect(priceOf(model, builtIn)).toEqual({ input: 0, output: 0 });
    }
  });
});

describe('the price of a model', () => {
  const prices = { models: { 'openai/gpt-x': CHEAP, 'openai/gpt-x-2024-05-13': TIERED, 'own/*': TIERED } };

  it.each(['openai/gpt-x', 'openai/gpt-x-2026-01-31', 'openai/gpt-x-20260131', 'openai/gpt-x-latest'])(
    'applies to its name with a date: %s',
    (model) => expect(priceOf(model, prices)).toBe(CHEAP),
  );

  it('can differ for a date', () => {
    expect(priceOf('openai/gpt-x-2024-05-13', prices)).toBe(TIERED);
  });

  it('is that of all of the provider’s models if it is not listed', () => {
    expect(priceOf('own/some/model', prices)).toBe(TIERED);
  });

  it.each(['openai/gpt-x-mini', 'openai/gpt', 'other/gpt-x', 'openai/toString', 'nothing'])(
    'is unknown: %s',
    (model) => expect(priceOf(model, prices)).toBeUndefined(),
  );
});

describe('the cost of a call', () => {
  it('has separate prices for input, reading and writing the cache, and output', () => {
    const tokens = { inputTokens: 1000, cachedTokens: 600, cacheWriteTokens: 100, outputTokens: 10 };
    expect(usageOf('a/b', tokens, CHEAP)).toEqual({
      model: 'a/b',
      tokens: 1010,
      microUsd: 300 * 2 + 600 * 0.5 + 100 * 2.5 + 10 * 8,
      calls: 1,
      inputTokens: 1000,
      cachedTokens: 600,
      outputTokens: 10,
      unseen: 0,
    });
  });

  it('uses the input price for the cache if that has none', () => {
    const tokens = { inputTokens: 100, cachedTokens: 50, cacheWriteTokens: 50, outputTokens: 0 };
    expect(usageOf('a/b', tokens, { input: 3, output: 5 }).microUsd).toBe(300);
  });

  it('uses the prices for long input for all tokens if the input is long', () => {
    expect(usageOf('a/b', { inputTokens: 1000, outputTokens: 1 }, TIERED).microUsd).toBe(2008);
    expect(usageOf('a/b', { inputTokens: 1001, outputTokens: 1 }, TIERED).microUsd).toBe(4016);
  });

  it('is rounded up to a millionth of a dollar, without floating-point errors', () => {
    expect(usageOf('a/b', { inputTokens: 1, outputTokens: 0 }, { input: 0.05, output: 1 }).microUsd).toBe(1);
    expect(usageOf('a/b', { inputTokens: 3, outputTokens: 0 }, { input: 0.1, output: 1 }).microUsd).toBe(1);
    // 0.1 * 30 is 3.0000000000000004.
    expect(usageOf('a/b', { inputTokens: 10, outputTokens: 2 }, { input: 0.1, output: 1 }).microUsd).toBe(3);
  });

  it('is unknown without a price, but its tokens are counted', () => {
    expect(usageOf('a/b', { inputTokens: 5, outputTokens: 6 }, undefined)).toMatchObject({
      tokens: 11,
      microUsd: 0,
      unpriced: true,
    });
  });
});

describe('the reservation for a call', () => {
  it('is never less than its cost', () => {
    for (const price of [CHEAP, TIERED, { input: 1, output: 2 }]) {
      for (const inputTokens of [0, 1, 999, 1000, 1001, 5000]) {
        for (const cachedTokens of [0, inputTokens]) {
          for (const cacheWriteTokens of [0, inputTokens - cachedTokens]) {
            const tokens = { inputTokens, cachedTokens, cacheWriteTokens, outputTokens: 7 };
            const reserved = reserveFor(tokens, price);
            expect(reserved.microUsd).toBeGreaterThanOrEqual(usageOf('a/b', tokens, price).microUsd);
            expect(reserved).toMatchObject({ tokens: inputTokens + 7, calls: 1 });
          }
        }
      }
    }
  });

  it('contains no money if there is no price', () => {
    expect(reserveFor({ inputTokens: 5, outputTokens: 6 }, undefined)).toEqual({
      tokens: 11,
      microUsd: 0,
      calls: 1,
    });
  });
});

describe('the file of CADRE_PRICES', () => {
  it('adds models, and replaces only the prices that it contains', () => {
    const own = {
      'openai/gpt-4.1': CHEAP,
      'compatible/*': { ...TIERED, search: 0.01, tiers: { flex: 0.5 } },
    };
    const prices = loadPrices(withPrices({ date: '2026-11-22', models: own }));
    expect(prices.date).toBe('2026-11-22');
    expect(prices.models).toEqual({ ...loadPrices({}).models, ...own });
  });

  it.each<[string, unknown, string]>([
    ['a list', [], 'an object with `models`'],
    ['no models', { date: '2026-01-01' }, 'an object with `models`'],
    [
      'another field',
      { models: {}, currency: 'EUR' },
      'only `date`, `source` and `models`, got {"currency":"EUR"}',
    ],
    ['an invalid date', { date: '2026-13-01', models: {} }, '`date`'],
    ['a model without its provider', { models: { 'gpt-x': CHEAP } }, 'got "gpt-x"'],
    ['no price', { models: { 'a/b': 3 } }, '`models["a/b"]`'],
    ['no output', { models: { 'a/b': { input: 1 } } }, '`output` in `models["a/b"]`'],
    ['a text', { models: { 'a/b': { input: '1', output: 2 } } }, 'got "1"'],
    ['less than nothing', { models: { 'a/b': { input: -1, output: 2 } } }, 'got -1'],
    ['a misspelt field', { models: { 'a/b': { input: 1, output: 2, cached: 1 } } }, 'got "cached"'],
    [
      'an invalid limit',
      { models: { 'a/b': { ...CHEAP, long: { over: 0, input: 1, output: 2 } } } },
      '`long.over`',
    ],
    ['a fee as text', { models: { 'a/b': { ...CHEAP, search: '0.01' } } }, '`search` in `models["a/b"]`'],
    ['an empty window', { models: { 'a/b': { ...CHEAP, contextWindow: 0 } } }, '`contextWindow`'],
    ['an unknown tier', { models: { 'a/b': { ...CHEAP, tiers: { slow: 1 } } } }, 'got {"slow":1}'],
    ['text that is not JSON', '{', 'Cannot read the prices'],
  ])('is rejected with %s', (_what, content, says) => {
    const environment = withPrices(content);
    let refused: unknown;
    try {
      loadPrices(environment);
    } catch (error) {
      refused = error;
    }
    expect(refused).toBeInstanceOf(CadreError);
    expect(refused).toMatchObject({ type: 'ConfigInvalid' });
    expect((refused as Error).message).toContain(says);
    expect((refused as Error).message).toContain(environment['CADRE_PRICES']);
    expect((refused as Error).message).toContain("the worker's CADRE_PRICES");
  });

  it('takes the provider name that Claude on Vertex has in AI SDK 7', () => {
    const name = 'googleVertex/claude-haiku-5-5';
    expect(priceOf(name, loadPrices(withPrices({ models: { [name]: CHEAP } })))).toEqual(CHEAP);
  });

  it('is rejected if it does not exist', () => {
    expect(() => loadPrices({ CADRE_PRICES: join(folder.path, 'none.json') })).toThrow(
      'Cannot read the prices',
    );
  });
});
