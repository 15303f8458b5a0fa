import { pricesOf } from '../../scripts/update-prices';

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
