import { correct, factsOf } from '../../scripts/update-prices';

function pricesOf(list: Parameters<typeof factsOf>[0]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(factsOf(list)).map(([name, facts]) => [name, facts['price']]));
}

const listed = {
  litellm_provider: 'openai',
  mode: 'chat',
  input_cost_per_token: 2e-6,
  output_cost_per_token: 1e-5,
};
const price = { input: 2, output: 10 };

test('prices are per million tokens, with those of the cache and of long inputs', () => {
  const all = {
    ...listed,
    cache_read_input_token_cost: 1e-7,
    cache_creation_input_token_cost: 2.5e-6,
    input_cost_per_token_above_272k_tokens: 4e-6,
    input_cost_per_token_above_272k_tokens_priority: 8e-6,
    output_cost_per_token_above_272k_tokens: 1.5e-5,
  };
  expect(pricesOf({ 'gpt-x': all })).toEqual({
    'openai/gpt-x': {
      input: 2,
      cachedInput: 0.1,
      cacheWrite: 2.5,
      output: 10,
      long: { over: 272_000, input: 4, output: 15 },
    },
  });
});

test('models have the names of their providers here', () => {
  expect(pricesOf({ 'gemini/gemini-x': { ...listed, litellm_provider: 'gemini' } })).toEqual({
    'google/gemini-x': price,
  });
});

test('a dated name is listed only if that day has another price', () => {
  const names = {
    'gpt-x': listed,
    'gpt-x-2026-01-31': listed,
    'gpt-x-2025-01-31': { ...listed, input_cost_per_token: 3e-6 },
  };
  expect(Object.keys(pricesOf(names))).toEqual(['openai/gpt-x', 'openai/gpt-x-2025-01-31']);
});

test.each([
  ['of other providers', 'gpt-x', { ...listed, litellm_provider: 'bedrock' }],
  ['of other modes', 'gpt-x', { ...listed, mode: 'moderation' }],
  ['for sound', 'gpt-x-audio', listed],
  ['without a price', 'gpt-x', { ...listed, output_cost_per_token: 0 }],
])('models %s are left out', (_which, name, entry) => {
  expect(pricesOf({ [name]: entry })).toEqual({});
});

test('embedding models have no price for output', () => {
  const embedding = { ...listed, mode: 'embedding', output_cost_per_token: 0 };
  expect(pricesOf({ 'text-x': embedding })).toEqual({ 'openai/text-x': { input: 2, output: 0 } });
});

function rowOf(fields: Record<string, unknown>): Record<string, unknown> | undefined {
  return Object.values(factsOf({ x: { ...listed, ...fields } }))[0];
}

test('service tiers are multiples of the standard price, with another one for cached input if it differs', () => {
  const row = rowOf({
    cache_read_input_token_cost: 2e-7,
    input_cost_per_token_flex: 1e-6,
    cache_read_input_token_cost_flex: 2e-7,
    output_cost_per_token_flex: 5e-6,
    input_cost_per_token_priority: 3.6e-6,
    cache_read_input_token_cost_priority: 3.6e-7,
    output_cost_per_token_priority: 1.8e-5,
  });
  expect([row?.['tiers'], row?.['cachedTiers']]).toEqual([{ flex: 0.5, priority: 1.8 }, { flex: 1 }]);
});

const claude = { litellm_provider: 'anthropic', supports_output_config: true };

test.each([
  [{ supports_reasoning: true }, undefined],
  [
    { supports_none_reasoning_effort: true, supports_low_reasoning_effort: false },
    ['none', 'medium', 'high'],
  ],
  [{ reasoning_effort_levels: ['high'], supports_none_reasoning_effort: true }, ['high']],
  [{ litellm_provider: 'anthropic' }, []],
  [{ ...claude, supports_max_reasoning_effort: true }, ['none', 'low', 'medium', 'high', 'max']],
  [{ ...claude, thinking_always_on: true }, ['low', 'medium', 'high']],
])('the efforts of %j are %j', (fields, efforts) => {
  expect(rowOf(fields)?.['efforts']).toEqual(efforts);
});

test('a dated name is listed if it retires on another day, and hosts have their own days', () => {
  const table = factsOf({
    'gpt-x': { ...listed, deprecation_date: '2027-01-01' },
    'gpt-x-2025-01-31': { ...listed, deprecation_date: '2026-01-01' },
    'azure/gpt-x': { ...listed, litellm_provider: 'azure', deprecation_date: '2027-07-01' },
  });
  expect(table).toMatchObject({
    'openai/gpt-x': { retires: '2027-01-01', retiresOn: { azure: '2027-07-01' } },
    'openai/gpt-x-2025-01-31': { retires: '2026-01-01' },
  });
});

test('a correction changes or adds a model, and one for no model is an error', () => {
  const table = { 'a/b': { price, search: 1 } };
  const corrections = [
    { source: 'a page', models: /^a\/b$/, facts: { search: 2 } },
    { source: 'a page', models: 'a/c', like: 'a/b', facts: { contextWindow: 5 } },
  ];
  expect(correct(table, corrections)).toEqual({
    'a/b': { price, search: 2 },
    'a/c': { price, search: 2, contextWindow: 5 },
  });
  expect(() => correct(table, [{ source: 'a page', models: /^gone$/, facts: {} }])).toThrow('/^gone$/');
});
