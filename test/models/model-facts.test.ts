import { modelFacts } from '../../src/models/model-facts';
import { loadPrices, priceOf } from '../../src/models/cost/prices';

test.each([
  'anthropic/claude-sonnet-4-6',
  'anthropic/claude-sonnet-4-6-20260217',
  'amazon-bedrock/us.anthropic.claude-sonnet-4-6-v1:0',
  'vertex/claude-sonnet-4-6@20260217',
  'openrouter/anthropic/claude-sonnet-4.6',
])('%s has the facts of Claude Sonnet 4.6', (name) => {
  expect(modelFacts(name)).toMatchObject({
    contextWindow: 1_000_000,
    efforts: ['none', 'low', 'medium', 'high', 'max'],
    inputs: ['image', 'pdf'],
  });
});

test.each(['openai/gpt-x', 'ollama/llama3.2', 'compatible/gpt-6-luna', 'toString'])(
  '%s has no facts',
  (name) => {
    expect(modelFacts(name)).toBeUndefined();
  },
);

test('a cloud has its own day of retirement', () => {
  expect(modelFacts('openai/gpt-5-mini')?.retires).toBe('2026-12-11');
  expect(modelFacts('azure/gpt-5-mini')?.retires).toBe('2027-07-13');
});

test('a retired model keeps its price', () => {
  expect(priceOf('openai/gpt-5-mini', loadPrices({}))).toMatchObject({ input: 0.25, output: 2 });
});

test('an announced price applies from the start of its day', () => {
  const at = (time: string) => priceOf('google/gemini-3.8-flash', loadPrices({}, Date.parse(time)));
  expect(at('2026-12-31T23:59:59Z')).toEqual({ input: 0.75, cachedInput: 0.075, output: 3.75 });
  expect(at('2027-01-01T00:00:00Z')).toEqual({ input: 1.5, cachedInput: 0.15, output: 7.5 });
});
